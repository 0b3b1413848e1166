// What can be wrong with a simulated server and its host. Stories and storms set it.

/** What outlasts a restart of the server. */
export interface HostTroubles {
  /** `slow`: only flushes notice it. `full`: it refuses koi's writes. `hung`: it answers no write. */
  disk?: 'slow' | 'full' | 'hung' | undefined;
  /** The agent's measurement shows a full disk too, so a master hands over (M20). */
  lacksRoom?: boolean;
  /** The file system of the data is not mounted. */
  isUnmounted?: boolean;
  /** The data directory has a user's files that pg_rewind would remove. */
  hasForeignFiles?: boolean;
  /** The host has no postgresql.conf, and files with the names of those that come with a copy. */
  lacksConfiguration?: boolean;
  /** `impossible`: the dry run of pg_rewind fails. `failing`: the rewind itself fails. */
  rewind?: 'impossible' | 'failing' | undefined;
  /** koi-setup holds the data for a major upgrade. */
  isHeld?: boolean;
}

/** What ends with the server's processes. */
export interface ProcessTroubles {
  /** Whom it does not answer. */
  silentTo?: 'koi' | 'new clients' | 'everybody' | undefined;
  /** Its replay has stopped until a restart gives it a higher setting. */
  lacksSetting?: boolean;
  /** A promotion takes seconds, as with a long recovery_end_command. */
  isSlowToPromote?: boolean;
  /** It was started with other options than it needs now. */
  hasOutdatedStart?: boolean;
}
