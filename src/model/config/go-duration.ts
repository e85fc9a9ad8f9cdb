/** Formats seconds as Go writes durations, always with a unit: `1m30s`, `3.75s`, `0s`. */
export function goDuration(seconds: number): string {
  const sign = seconds < 0 ? "-" : "";
  const total = Math.abs(seconds);
  const [hours, minutes] = [Math.floor(total / 3600), Math.floor(total / 60) % 60];
  const withHours = hours > 0 ? `${hours}h${minutes}m` : minutes > 0 ? `${minutes}m` : "";
  // Rounding removes floating-point errors, such as 3.1000000000000014 for 3.1.
  const rest = Math.round((total % 60) * 1e6) / 1e6;
  return `${sign}${withHours}${rest}s`;
}
