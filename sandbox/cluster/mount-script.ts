/**
 * The shell script that mounts a container's volumes in its own mount namespace and becomes its program. The container sees
 * the machine's file system, so a mount point that does not exist there is made in a layer of its own, and nothing is written.
 */

/** Memory that is freed with the container. */
const layers = "/run/volumes";

/** These directories belong to the lab, and are writable. */
const ownDirectories = /^\/(?:etc|run|var\/run|var\/lib)\//;

const functions = `
layer() { # lets $1 be written to
  mkdir -p "${layers}/upper$1" "${layers}/work$1"; chmod --reference="$1" "${layers}/upper$1"
  mount -t overlay -o "lowerdir=$1,upperdir=${layers}/upper$1,workdir=${layers}/work$1" overlay "$1"
}
root() { # the same for /, which cannot be mounted over: another root with all that it has
  mkdir ${layers}/root; mount -t tmpfs tmpfs ${layers}/root; cd ${layers}/root
  for entry in /*; do
    if [ -L "$entry" ]; then cp -P "$entry" ".$entry"
    elif [ -d "$entry" ]; then mkdir ".$entry"; mount --rbind "$entry" ".$entry"
    else touch ".$entry"; mount --bind "$entry" ".$entry"; fi
  done
  pivot_root . .; umount -l .; cd /
}
point() { # makes the mount point $1
  above=$1
  while ! [ -d "$above" ]; do above=\${above%/*}; above=\${above:-/}; done
  case "$above" in "$1") ;; /) root ;; *) layer "$above" ;; esac
  mkdir -p "$1"
}`;

/**
 * `points`: the directory in $MOUNT0 is mounted at the first one, that in $MOUNT1 at the second one, and so on.
 * `isMountable` must be true for all.
 */
export function mountScript(points: readonly string[]): string {
  const isLayered = points.some((to) => !ownDirectories.test(to));
  // A layer would hide the directories that are mounted later.
  const staged = points.map(
    (_, index) => `mkdir ${layers}/${index}; mount --bind "$MOUNT${index}" ${layers}/${index}`,
  );
  return [
    ...(isLayered ? [functions, `mkdir -p ${layers}; mount -t tmpfs tmpfs ${layers}`] : []),
    ...(isLayered ? staged : []),
    ...points.map((to, index) => {
      const from = isLayered ? `${layers}/${index}` : `"$MOUNT${index}"`;
      return `${ownDirectories.test(to) ? "mkdir -p" : "point"} '${to}'; mount --bind ${from} '${to}'`;
    }),
    ...points.map((_, index) => `unset MOUNT${index}`),
    'exec "$@"',
  ].join("\n");
}

/**
 * Directories that every program needs must not be hidden, and the path must not contain characters that the shell
 * interprets.
 */
export function isMountable(path: string): boolean {
  const isNeeded = /^\/(?:proc|sys|dev)\/|^\/(?:proc|sys|dev|run|etc|usr|lib\w*|s?bin|var)$/.test(
    path,
  );
  return /^(?:\/[\w.-]+)+\/?$/.test(path) && !/\/\.\.?(?:\/|$)/.test(path) && !isNeeded;
}
