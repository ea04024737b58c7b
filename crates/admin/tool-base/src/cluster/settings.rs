//! Settings of clients from command lines and files (Kafka: `ToolsUtils`, `Utils.getPort`).

use klamm_client_core::admin::delegation_tokens::{NoPrincipal, Principal};
use klamm_config::{Properties, parse_properties};

use crate::command_line::argparse::{ArgOpt, ArgTakes, Matches};
use crate::command_line::exit::Exit;
use crate::command_line::files::unreadable;
use crate::command_line::jopt::{Opt, Options};
use crate::exception::Exception;

/// `--bootstrap-server` of the tools whose command lines [`argparse`](crate::command_line::argparse) reads.
pub const SERVER: ArgOpt =
    ArgOpt::long_only("bootstrap-server", ArgTakes::Value, "Brokers to connect to, host:port,host:port.")
        .exclusive(1);
/// `--bootstrap-controller`
pub const CONTROLLER: ArgOpt = ArgOpt::long_only(
    "bootstrap-controller",
    ArgTakes::Value,
    "Controllers to connect to, host:port,host:port.",
)
.exclusive(1);
/// `--command-config`
pub const COMMAND_CONFIG: ArgOpt =
    ArgOpt::long_only("command-config", ArgTakes::Value, "Properties file for the client.");

/// The properties of a `--command-config` file (Kafka: `Utils.loadProps`).
///
/// # Errors
/// The exception that Kafka's tools end in.
pub fn load_properties(path: &str) -> Result<Properties, Exception> {
    let text = std::fs::read(path).map_err(|fault| unreadable(path, &fault))?;
    parse_properties(&text).map_err(|fault| Exception::illegal_argument(fault.to_string()))
}

/// The settings of the file that `option` names; none without it.
///
/// # Errors
/// The end of the command: a file that cannot be read.
pub fn command_config(options: &Options, option: &Opt) -> Result<Properties, Exit> {
    match options.value(option)? {
        Some(path) => Ok(load_properties(path)?),
        None => Ok(Properties::new()),
    }
}

/// The settings of a file, with the addresses of [`SERVER`] or [`CONTROLLER`].
///
/// # Errors
/// The file cannot be read.
pub fn bootstrap_properties(file: Option<&str>, matches: &Matches) -> Result<Properties, Exception> {
    let mut properties = match file {
        Some(path) => load_properties(path)?,
        None => Properties::new(),
    };
    for (option, set, unset) in [
        (&SERVER, "bootstrap.servers", "bootstrap.controllers"),
        (&CONTROLLER, "bootstrap.controllers", "bootstrap.servers"),
    ] {
        if let Some(addresses) = matches.value(option.long) {
            properties.remove(unset);
            properties.insert(set.to_owned(), addresses.to_owned());
        }
    }
    Ok(properties)
}

/// The values of an option such as `--allow-principal User:alice`.
///
/// # Errors
/// A value has no type.
pub fn principals(options: &Options, option: &Opt) -> Result<Vec<Principal>, Exception> {
    let principals = options.values(option).into_iter().map(|text| text.trim().parse());
    principals
        .collect::<Result<_, _>>()
        .map_err(|fault: NoPrincipal| Exception::illegal_argument(fault.to_string()))
}

/// Every server of the list has a port (Kafka: `ToolsUtils.validateBootstrapServer`).
///
/// # Errors
/// The end of the command.
pub fn validate_servers(list: Option<&str>) -> Result<(), Exit> {
    let Some(list) = list.filter(|list| !list.trim().is_empty()) else {
        return Err(Exit::usage("Error while validating the bootstrap address\n"));
    };
    // Java's `split` drops empty strings only at the end.
    let servers = list.trim_end_matches(',').split(',');
    if !list.trim_end_matches(',').is_empty() && servers.into_iter().all(has_port) {
        return Ok(());
    }
    Err(Exit::usage("Please provide valid host:port like host1:9091,host2:9092\n"))
}

fn has_port(server: &str) -> bool {
    let port = server.rsplit_once(':').map(|(_, port)| port);
    port.is_some_and(|port| !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_have_ports() {
        for list in ["a:1", "a:1,b:2", "[::1]:9092", "PLAINTEXT://a:1,", " a:1"] {
            assert!(validate_servers(Some(list)).is_ok(), "{list}");
        }
        for (list, message) in [
            (None, "Error while validating the bootstrap address\n"),
            (Some(" "), "Error while validating the bootstrap address\n"),
            (Some("a"), "Please provide valid host:port like host1:9091,host2:9092\n"),
            (Some("a:1,,b:2"), "Please provide valid host:port like host1:9091,host2:9092\n"),
            (Some("a:1,b"), "Please provide valid host:port like host1:9091,host2:9092\n"),
            (Some("a:x"), "Please provide valid host:port like host1:9091,host2:9092\n"),
            (Some(","), "Please provide valid host:port like host1:9091,host2:9092\n"),
        ] {
            let refused = validate_servers(list);
            assert!(matches!(&refused, Err(Exit::Usage(text)) if text == message), "{list:?}: {refused:?}");
        }
    }
}
