//! Help, completions and man pages.

use std::process::Command;

use crate::harness::{Dev, Shell};

/// The words that bash offers at the end of a line. `current` is the part that it would replace.
fn offered(shell: &Shell, line: &str, current: &str) -> Vec<String> {
    let script = r#"source <("$0" completions bash); COMP_LINE=$1 COMP_POINT=${#1}; _klamm "$0" "$2"; printf '%s\n' "${COMPREPLY[@]}""#;
    let mut bash = Command::new("bash");
    bash.env_clear().env("HOME", shell.home()).args([
        "-c",
        script,
        env!("CARGO_BIN_EXE_klamm"),
        line,
        current,
    ]);
    String::from_utf8(bash.output().unwrap().stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn bash_completes_commands_flags_and_live_names() {
    let (dev, shell) = (Dev::start(), Shell::new());
    assert_eq!(offered(&shell, "klamm do", "do"), ["doctor"]);
    assert_eq!(offered(&shell, "klamm dev --eph", "--eph"), ["--ephemeral"]);
    assert_eq!(offered(&shell, "klamm -o json profile list --output=w", "w"), ["wide"]);

    shell.ok(&format!("kafka-topics --bootstrap-server {} --create --topic orders", dev.address));
    shell.ok(&format!("kafka-consumer-groups --bootstrap-server {} --group 'a b;c' --topic orders --reset-offsets --to-latest --execute", dev.address));
    assert_eq!(offered(&shell, &format!("klamm -b {} doctor --topic o", dev.address), "o"), ["orders"]);
    shell.ok(&format!("profile create local -b {}", dev.address));
    assert_eq!(offered(&shell, "klamm doctor --profile ", ""), ["local"]);
    assert_eq!(offered(&shell, "klamm doctor --group a", "a"), [r"a\ b\;c"]);
}

#[test]
fn each_command_has_help_and_a_man_page() {
    let shell = Shell::new();
    let (help, pages) = (shell.ok("--help"), shell.ok("man pages -o name"));
    let commands = help.lines().filter_map(|line| line.strip_prefix("  klamm ")?.split(' ').next());
    for command in commands.filter(|word| {
        word.starts_with(char::is_alphabetic) && !word.starts_with("kafka-") && *word != "help"
    }) {
        assert!(shell.ok(&format!("help {command}")).contains(&format!("klamm {command}")), "{command}");
        assert!(pages.lines().any(|page| page == format!("klamm-{command}.1")), "{command}");
    }
    let page = std::fs::read_to_string(shell.home().join("pages/klamm-dev.1")).unwrap();
    assert!(page.contains(r"\-\-ephemeral") && !page.contains("bootstrap"), "{page}");
    assert_eq!(shell.run("profile lsit").status, 2);
}
