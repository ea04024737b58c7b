//! Profiles, and the precedence of flags, variables and profiles.

use std::os::unix::fs::PermissionsExt;

use serde_json::Value;

use crate::harness::{Dev, Ran, Shell};

#[test]
fn a_profile_keeps_its_secrets() {
    let (dev, shell) = (Dev::with("--secure"), Shell::new());
    let client = dev.dir().join("client.properties");
    let create = format!("profile create secure --command-config {}", client.display());
    shell.ok(&format!("{create} --dry-run"));
    assert_eq!(shell.ok("profile list"), "");
    shell.ok(&create);
    assert!(shell.fails(&create).contains("already exists"));

    let file = shell.home().join(".config/klamm/profiles.toml");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(std::fs::read_to_string(file).unwrap().contains("ScramLoginModule"));
    for line in ["profile describe", "profile describe -o json", "profile list -o json"] {
        let output = shell.ok(line);
        assert!(output.contains("SASL_SSL") && !output.contains("ScramLoginModule"), "{output}");
    }

    assert!(shell.fails("profile delete secure").contains("--yes"));
    shell.ok("profile delete secure --yes");
    assert_eq!(shell.ok("profile list -o name"), "");
}

#[test]
fn flags_override_variables_and_those_override_the_current_profile() {
    let (a, b, shell) = (Dev::start(), Dev::start(), Shell::new());
    shell.ok(&format!("profile create a -b {}", a.address));
    shell.ok(&format!("profile create b -b {}", b.address));
    let settings = |options: &str, variables: &[(&str, &str)]| {
        let ran =
            Ran::of(shell.command(&format!("doctor -o json {options}")).envs(variables.iter().copied()), b"");
        serde_json::from_str::<Value>(&ran.stdout).unwrap()["checks"][0]["evidence"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let to = |dev: &Dev, profile: &str| format!("PLAINTEXT to {}{profile}", dev.address);
    assert_eq!(settings("", &[]), to(&a, " (profile a)"));
    assert_eq!(settings("", &[("KLAMM_PROFILE", "b")]), to(&b, " (profile b)"));
    assert_eq!(settings("", &[("KLAMM_BOOTSTRAP", &b.address)]), to(&b, ""));
    assert_eq!(settings("--profile a", &[("KLAMM_BOOTSTRAP", &b.address)]), to(&a, " (profile a)"));
    assert_eq!(settings(&format!("-b {}", a.address), &[("KLAMM_BOOTSTRAP", &b.address)]), to(&a, ""));
    shell.ok("profile use b");
    shell.ok(&format!("profile set b bootstrap.servers={}", a.address));
    assert_eq!(settings("", &[]), to(&a, " (profile b)"));
}

#[test]
fn an_unreachable_cluster_is_not_retried() {
    let shell = Shell::new();
    shell.ok(&format!("profile create gone -b 127.0.0.1:{} --timeout 1d", crate::process::free_port()));
    let error = shell.fails("cluster describe");
    assert!(
        error.contains("refused") && error.contains("profile gone") && error.contains("klamm doctor"),
        "{error}"
    );
}

#[test]
fn a_closed_pipe_ends_a_command_quietly() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let output = Shell::new().command("profile list -o json").stdout(writer).output().unwrap();
    assert_eq!((output.status.code(), output.stderr), (Some(0), Vec::new()));
}
