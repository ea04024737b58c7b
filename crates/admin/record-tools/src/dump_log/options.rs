//! The command line of `kafka-dump-log`.

use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser};
use klamm_tool_base::command_line::secrets::Secrets;

use super::batches::Detail;
use super::contents::{Contents, Decoder};
use super::index::Mode;

pub const PURPOSE: &str =
    "This tool prints the contents of files in a log directory, for example to examine a damaged log.";

pub const FILES: Opt = Opt::new(
    "files",
    "REQUIRED: Files to print, comma-separated: segments, their indexes, producer snapshots, snapshots of \
     the metadata log.",
)
.takes("file1, file2, ...");
pub const MAX_MESSAGE_SIZE: Opt =
    Opt::new("max-message-size", "Maximum size of a batch that an index points to, in bytes.")
        .takes("size")
        .of(Kind::Integer)
        .or("5242880");
const MAX_BYTES: Opt = Opt::new("max-bytes", "Maximum number of bytes to read from each segment.")
    .takes("size")
    .of(Kind::Integer)
    .or("2147483647");
const PRINT_DATA_LOG: Opt =
    Opt::new("print-data-log", "Also print keys and values. Options for decoders include this.");
const VERIFY_INDEX_ONLY: Opt =
    Opt::new("verify-index-only", "Compare indexes with their segments without printing them.");
const INDEX_SANITY_CHECK: Opt =
    Opt::new("index-sanity-check", "Only check the indexes as a broker does when it starts.");
const DEEP_ITERATION: Opt =
    Opt::new("deep-iteration", "Also print the records of batches. --print-data-log includes this.");
const SKIP_RECORD_METADATA: Opt =
    Opt::new("skip-record-metadata", "Print only the keys and values of records, and omit control records.");
const VALUE_DECODER: Opt =
    Opt::new("value-decoder-class", "Decoder class for values, from org.apache.kafka.tools.api.")
        .may_take("")
        .or(STRING_DECODER);
const KEY_DECODER: Opt =
    Opt::new("key-decoder-class", "Decoder class for keys, from org.apache.kafka.tools.api.")
        .may_take("")
        .or(STRING_DECODER);
const OFFSETS: Opt = Opt::new("offsets-decoder", "Decode segments of __consumer_offsets.");
const TRANSACTIONS: Opt = Opt::new("transaction-log-decoder", "Decode segments of __transaction_state.");
const CLUSTER_METADATA: Opt = Opt::new(
    "cluster-metadata-decoder",
    "Decode segments of __cluster_metadata. Passwords and keys are hidden unless KLAMM_SHOW_SECRETS=true is set.",
);
const REMOTE_LOG_METADATA: Opt =
    Opt::new("remote-log-metadata-decoder", "Decode segments of __remote_log_metadata.");
const SHARE_GROUP_STATE: Opt =
    Opt::new("share-group-state-decoder", "Decode segments of __share_group_state.");

const STRING_DECODER: &str = "org.apache.kafka.tools.api.StringDecoder";

pub const PARSER: Parser = Parser::new(&[
    PRINT_DATA_LOG,
    VERIFY_INDEX_ONLY,
    INDEX_SANITY_CHECK,
    FILES,
    MAX_MESSAGE_SIZE,
    MAX_BYTES,
    DEEP_ITERATION,
    VALUE_DECODER,
    KEY_DECODER,
    OFFSETS,
    TRANSACTIONS,
    CLUSTER_METADATA,
    REMOTE_LOG_METADATA,
    SHARE_GROUP_STATE,
    SKIP_RECORD_METADATA,
]);

/// What is shown of segments.
///
/// # Errors
/// An option has an unusable value.
pub fn detail(options: &Options) -> Result<Detail, Exit> {
    let contents = contents(options)?;
    let prints_data = [
        PRINT_DATA_LOG,
        OFFSETS,
        TRANSACTIONS,
        CLUSTER_METADATA,
        REMOTE_LOG_METADATA,
        VALUE_DECODER,
        KEY_DECODER,
        SHARE_GROUP_STATE,
    ]
    .iter()
    .any(|option| options.has(option));
    Ok(Detail {
        has_records: prints_data || options.has(&DEEP_ITERATION),
        contents: prints_data.then_some(contents),
        skips_metadata: options.has(&SKIP_RECORD_METADATA),
        max_bytes: options.number(&MAX_BYTES)?.unwrap_or(i32::MAX),
    })
}

fn contents(options: &Options) -> Result<Contents, Exit> {
    if options.has(&OFFSETS) {
        return Ok(Contents::Offsets);
    }
    if options.has(&TRANSACTIONS) {
        return Ok(Contents::Transactions);
    }
    if options.has(&CLUSTER_METADATA) {
        return Ok(Contents::ClusterMetadata(Secrets::chosen()));
    }
    if options.has(&REMOTE_LOG_METADATA) {
        return Ok(Contents::RemoteLogMetadata);
    }
    if options.has(&SHARE_GROUP_STATE) {
        return Ok(Contents::ShareGroupState);
    }
    let value = Decoder::of_class(options.value(&VALUE_DECODER)?.unwrap_or(STRING_DECODER))?;
    let key = Decoder::of_class(options.value(&KEY_DECODER)?.unwrap_or(STRING_DECODER))?;
    Ok(Contents::Decoded { key, value })
}

/// What is done with indexes.
pub fn mode(options: &Options) -> Mode {
    if options.has(&INDEX_SANITY_CHECK) {
        Mode::Sanity
    } else if options.has(&VERIFY_INDEX_ONLY) {
        Mode::Verify
    } else {
        Mode::Print
    }
}
