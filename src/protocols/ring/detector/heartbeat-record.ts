/**
 * What a watcher knows about the heartbeats of one member: when the last one came, how late they are, how many are
 * lost.
 */

export interface HeartbeatRecord {
  readonly heartbeatMs: number;
  /** When the last heartbeat came. Times in which this speaker did not run are added to it. */
  readonly heardMs: number;
  readonly seq: number;
  /** The first number of the sequence that `seq` belongs to. */
  readonly firstSeq: number;
  /** When the heartbeat with the number `seq` came, without such additions. */
  readonly numberedMs: number;
  /** How late heartbeats are, smoothed. */
  readonly jitterMs: number;
  /** The share of heartbeats that are lost, smoothed. */
  readonly loss: number;
  /** The user wants no shorter silence limit. */
  readonly floorMs?: number;
}

/** Even on a perfect network this many heartbeats must be missing before the silence means anything. */
const minMissing = 2;
const maxMissing = 40;
/** A healthy member may be late by this because of scheduling and garbage collection. */
const schedulingMs = 40;
/** The probability that all heartbeats of a silence were lost by chance. Such a false alarm costs only an inquiry. */
const falseAlarmRate = 1e-3;
/** Smoothing: about the last 64 heartbeats count. */
const weight = 1 / 64;
/** More heartbeats missing in a row are no chance: the link was down, which says little about the loss afterwards. */
const maxLossRun = 8;
/** Varying delays may add this many heartbeats to those that fit into the time. After more the member has restarted. */
const maxSurplus = 2;
/**
 * The numbers of one process run ahead of the time by at most this, if every interval takes at least half its length.
 */
const maxAhead = 10;

export function firstHeartbeat(heartbeatMs: number, seq: number, nowMs: number): HeartbeatRecord {
  return {
    heartbeatMs,
    heardMs: nowMs,
    seq,
    firstSeq: seq,
    numberedMs: nowMs,
    jitterMs: 0,
    loss: 0,
  };
}

/**
 * Whether the same process sent this heartbeat after the last one. Numbers wrap around, as in RFC 1982. Another process
 * of the member begins with other numbers. If its clock was set back, the earlier process has the higher ones, and an
 * attacker may have recorded them. So a number must not be further ahead than the time allows.
 */
export function isNext(record: HeartbeatRecord, seq: number, nowMs: number): boolean {
  const steps = (seq - record.seq) >>> 0;
  const maxSteps = (2 * (nowMs - record.numberedMs)) / record.heartbeatMs + maxAhead;
  return steps > 0 && steps <= maxSteps;
}

/** The record after a heartbeat for which `isNext` is true. */
export function withHeartbeat(
  record: HeartbeatRecord,
  seq: number,
  nowMs: number,
): HeartbeatRecord {
  const heardMs = Math.max(record.heardMs, nowMs);
  const steps = (seq - record.seq) >>> 0;
  const stepsInTime = (nowMs - record.heardMs) / record.heartbeatMs;
  const { heartbeatMs, firstSeq, floorMs = 0 } = record;
  // This runs for each heartbeat, and a literal costs a fraction of a spread.
  const heard = {
    heartbeatMs,
    heardMs,
    seq,
    firstSeq,
    numberedMs: nowMs,
    jitterMs: record.jitterMs,
    loss: record.loss,
    floorMs,
  };
  if (steps > stepsInTime + maxSurplus) return heard;
  // A silence above the limit was an outage of a link or a speaker, so it does not count as loss by chance.
  if (nowMs - record.heardMs > silenceLimitMs(record)) return heard;
  const lateMs = Math.max(0, nowMs - record.heardMs - steps * record.heartbeatMs);
  heard.jitterMs =
    record.jitterMs + (lateMs - record.jitterMs) * (lateMs > record.jitterMs ? 1 / 8 : weight);
  const counted = Math.min(steps, maxLossRun + 1);
  const keep = (1 - weight) ** counted;
  heard.loss = record.loss * keep + ((counted - 1) / counted) * (1 - keep);
  return heard;
}

/** The member begins a new sequence of numbers. The measured loss and jitter stay, as the network is the same. */
export function withNewSequence(
  record: HeartbeatRecord,
  seq: number,
  nowMs: number,
): HeartbeatRecord {
  const heardMs = Math.max(record.heardMs, nowMs);
  return { ...record, heardMs, seq, firstSeq: seq, numberedMs: nowMs };
}

/** Whether the member has already used this number in its current sequence. */
export function isRepeated({ firstSeq, seq: lastSeq }: HeartbeatRecord, seq: number): boolean {
  return (seq - firstSeq) >>> 0 <= (lastSeq - firstSeq) >>> 0;
}

/** A member that is silent for longer than this is suspect. The limit grows with the loss and jitter of the network. */
export function silenceLimitMs(record: HeartbeatRecord): number {
  const { heartbeatMs, jitterMs, loss, floorMs = 0 } = record;
  const lostInARow =
    loss > 0 ? Math.ceil(Math.log(falseAlarmRate) / Math.log(Math.min(loss, 0.9))) : 0;
  const missing = Math.max(minMissing, Math.min(maxMissing, lostInARow));
  return Math.max(floorMs, missing * heartbeatMs + schedulingMs + 4 * jitterMs);
}

/** The silence limit on a perfect network. */
export function minSilenceLimitMs(heartbeatMs: number): number {
  return minMissing * heartbeatMs + schedulingMs;
}
