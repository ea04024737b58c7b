//! Commands, flags, names of scripts and Java classes, and environment variables.

use klamm_offered::{Entries, List, help, source};
use tempfile::TempDir;

use crate::process::{klamm, run};

/// The words of rpk, which are translated before clap sees them, each with a command line that uses it.
const TRANSLATED: [(&str, &str); 3] = [
    ("klamm topic consume", "topic consume --help"),
    ("klamm topic produce", "topic produce --help"),
    ("klamm --brokers (global)", "topic list --brokers localhost --help"),
];

/// A string in the source names a variable if it begins with one of these.
const VARIABLES: [&str; 13] = [
    "AWS_",
    "AZURE_",
    "CLUSTER_ID",
    "CONNECT_",
    "GOOGLE_",
    "KAFKA_",
    "KLAMM_",
    "KRB5",
    "LOG_DIR",
    "NOTIFY_SOCKET",
    "NO_COLOR",
    "SCHEMA_REGISTRY_",
    "SSL_CERT_",
];

/// Variables that only our own processes and tools set, and strings that name no variable.
const NOT_PROMISED: [&str; 6] = [
    "AWS_MSK_IAM",
    "KAFKA_PRODUCE",
    "KLAMM_",
    "KLAMM_LOCK_PROFILE",
    "KLAMM_NOHUP",
    "KLAMM_STOP_AT_INPUT_END",
];

#[test]
fn the_commands_of_klamm() {
    // The definition has the aliases and hidden flags, which the help lacks.
    let mut offered = of_definition("klamm", &klamm_cli::definition());
    for (entry, line) in TRANSLATED {
        if run(&Vec::from_iter(line.split(' '))).status.success() {
            offered.insert(entry.to_owned());
        }
    }
    // The commands that start a node are defined in the program, which tests cannot import.
    let overview = help::output(klamm().arg("--help"));
    let rows = overview.lines().filter_map(|line| line.strip_prefix("  klamm ")?.split(' ').next());
    for name in
        rows.filter(|name| !name.is_empty() && !name.starts_with("kafka-") && !klamm_cli::accepts(name))
    {
        if name == "help" || name.starts_with('-') {
            offered.insert(format!("klamm {name}"));
        } else {
            offered.extend(help::entries(
                klamm,
                &["klamm", name],
                &help::output(klamm().args([name, "--help"])),
            ));
        }
    }
    List::read("commands/klamm").check(&offered);
}

/// The entries of a command of clap and its subcommands. Flags are listed only under the main name of a command.
fn of_definition(name: &str, command: &clap::Command) -> Entries {
    let mut found = Entries::new();
    for argument in command.get_arguments() {
        let long = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
        let short =
            argument.get_short().into_iter().chain(argument.get_all_short_aliases().unwrap_or_default());
        let flags = long.map(|flag| format!("--{flag}")).chain(short.map(|flag| format!("-{flag}")));
        let scope = if argument.is_global_set() { " (global)" } else { "" };
        found.extend(flags.map(|flag| format!("{name} {flag}{scope}")));
        let flag = argument.get_long().map(|flag| format!("--{flag}=")).unwrap_or_default();
        // A switch has the values of a boolean, but cannot be given one.
        let values = argument.get_possible_values().into_iter();
        for value in values.filter(|_| argument.get_action().takes_values()) {
            found.extend(value.get_name_and_aliases().map(|value| format!("{name} {flag}{value}")));
        }
    }
    for subcommand in command.get_subcommands() {
        found.extend(subcommand.get_all_aliases().map(|alias| format!("{name} {alias}")));
        found.extend(of_definition(&format!("{name} {}", subcommand.get_name()), subcommand));
    }
    found.insert(name.to_owned());
    found
}

#[test]
fn kafkas_tools_with_their_links_and_classes() {
    let mut offered = Entries::new();
    for tool in klamm_tools::names().chain(["kafka-server-start", "kafka-run-class"]) {
        offered.extend(help::entries(klamm, &["klamm", tool], &help::output(klamm().args(["help", tool]))));
    }
    let directory = TempDir::new().expect("a folder");
    assert!(
        klamm()
            .arg("install-links")
            .arg(directory.path())
            .output()
            .expect("the program runs")
            .status
            .success()
    );
    for link in directory.path().join("bin").read_dir().expect("the folder of links") {
        offered.insert(format!("bin/{}", link.expect("an entry").file_name().display()));
    }
    let classes = source::strings_with_prefixes("src/names.rs", &["kafka.", "org.apache."]);
    offered.extend(classes.iter().map(|class| format!("klamm kafka-run-class {class}")));
    List::read("commands/kafka-tools").check(&offered);
}

#[test]
fn the_environment_variables_of_both_programs() {
    let mut offered = source::strings_with_prefixes("src", &VARIABLES);
    offered.extend(source::strings_with_prefixes("crates", &VARIABLES));
    offered.retain(|name| name.chars().all(|each| matches!(each, 'A'..='Z' | '0'..='9' | '_')));
    offered.retain(|name| !NOT_PROMISED.contains(&name.as_str()));
    List::read("commands/variables").check(&offered);
}
