// The responses of the API that these pages use.

/** @typedef {{ what: string, fault: import('../../kit/states.js').FaultLike }} Missing */
/**
 * @typedef {object} Node
 * @property {number} id
 * @property {boolean} is_broker
 * @property {boolean} is_controller
 * @property {string | null} address
 * @property {string | null} rack
 * @property {'running' | 'unreachable' | 'fenced'} state
 * @property {number} leaders
 * @property {number} replicas
 * @property {number | null} size_bytes
 */
/** @typedef {{ trend: string, observed_ms: number, bytes_per_hour: number, full_in_ms: number | null }} Forecast */
/**
 * @typedef {object} Directory
 * @property {number} node_id
 * @property {string} path
 * @property {boolean} is_offline
 * @property {boolean} is_cordoned
 * @property {number} replicas
 * @property {number} size_bytes
 * @property {{ total_bytes: number, free_bytes: number } | null} space
 * @property {Forecast | null} forecast
 */
/** @typedef {{ id: number, state: string, lag: number | null, last_fetch_age_ms: number | null }} QuorumReplica */
/** @typedef {{ leader: number, epoch: number, high_watermark: number, voters: QuorumReplica[], observers: QuorumReplica[] }} Quorum */
/**
 * @typedef {object} Problem
 * @property {'notice' | 'warning' | 'critical'} severity
 * @property {string} code
 * @property {string} title
 * @property {string} evidence
 * @property {string} action
 * @property {string | null} command
 * @property {string | null} link
 */
/**
 * @typedef {object} Overview A summary has neither `verdict` nor `problems`.
 * @property {'healthy' | 'degraded' | 'critical'} [verdict]
 * @property {Problem[]} [problems]
 * @property {Node[]} nodes
 * @property {number} topics
 * @property {{ total: number } & Record<'offline' | 'under_replicated' | 'under_min_isr', { count: number }>} partitions
 * @property {Quorum | null} quorum
 * @property {Directory[]} directories
 * @property {Missing[]} missing
 */
/** @typedef {{ path: string, forecast: Forecast, samples: { time_ms: number, used_bytes: number }[] }} DiskHistory */
/**
 * @typedef {object} History
 * @property {Record<'times_ms' | 'bytes_in' | 'bytes_out' | 'records_in', number[]>} throughput
 * @property {{ id: number, since_ms: number, disks: DiskHistory[] | null }[]} nodes
 * @property {Missing[]} missing
 */

export {};
