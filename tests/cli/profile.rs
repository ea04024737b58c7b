//! Profiles, and the precedence of flags, variables and profiles.

use std::os::unix::fs::PermissionsExt;

use crate::harness::{Dev, Shell};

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
