//! The machine code of the release build. Build time follows it, and unlike seconds it is the same on every machine with the
//! same compiler.

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Command, Stdio};

use serde_json::Value;

use super::measures::Measure;
use crate::repo::Repo;

/// The compiler that the limits were measured with, as `rustc -vV` names it.
const COMPILER: [&str; 2] = ["release: 1.95.", "host: x86_64-unknown-linux-gnu"];
/// Names of the measures begin with this.
pub const PREFIX: &str = "code.";

/// Whether the limits apply to the compiler in use.
pub fn is_comparable(repo: &Repo) -> bool {
    let version = output(Command::new("rustc").arg("-vV").current_dir(&repo.root));
    version.is_ok_and(|version| COMPILER.iter().all(|line| version.contains(line)))
}

/// Builds the program, and measures each of our crates, all other libraries together, and the linked program.
///
/// # Errors
/// The build fails, or `size` of binutils does.
pub fn measure(repo: &Repo) -> Result<Vec<Measure>, String> {
    let mut cargo = crate::child::cargo();
    cargo.args(["build", "--release", "--message-format=json-render-diagnostics"]);
    let messages = output(cargo.current_dir(&repo.root))?;
    let (mut bytes, mut packages) = (BTreeMap::new(), BTreeSet::new());
    for message in messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        packages.extend(message["package_id"].as_str().map(str::to_owned));
        if let Some((name, file)) = artifact(&message) {
            *bytes.entry(name).or_insert(0) += text_bytes(&output(Command::new("size").args(["-A", file]))?);
        }
    }
    let code = bytes.into_iter().map(|(name, bytes)| Measure::code(format!("{PREFIX}{name}"), bytes));
    let packages =
        Measure::count("packages.built", packages.len(), "packages that the program is built from");
    Ok([packages].into_iter().chain(code).collect())
}

/// The name under which a message of Cargo counts, and its file.
fn artifact(message: &Value) -> Option<(String, &str)> {
    if let Some(program) = message["executable"].as_str() {
        return Some(("program".into(), program));
    }
    let mut files = message["filenames"].as_array()?.iter().filter_map(Value::as_str);
    let library = files.find(|file| file.ends_with(".rlib"))?;
    let ours = message["target"]["name"].as_str()?.strip_prefix("klamm_");
    Some((ours.map_or("libraries".into(), |name| name.replace('_', "-")), library))
}

/// The sum of the sections with code in the output of `size -A`.
fn text_bytes(sections: &str) -> u64 {
    let code = sections.lines().filter(|line| line.starts_with(".text"));
    code.filter_map(|line| line.split_whitespace().nth(1)?.parse::<u64>().ok()).sum()
}

fn output(command: &mut Command) -> Result<String, String> {
    let program = command.get_program().display().to_string();
    match command.stdin(Stdio::null()).stderr(Stdio::inherit()).output() {
        Ok(output) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(output) => Err(format!("{program}: {}", output.status)),
        Err(error) => Err(format!("{program}: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_sections_with_code_count() {
        let sections =
            "a.o (ex a.rlib):\nsection size addr\n.text 5 0\n.text.f 20 0\n.rodata.text 7 0\nTotal 32\n";
        assert_eq!(text_bytes(sections), 25);
    }

    #[test]
    fn libraries_of_others_count_together() {
        let name = |name: &str, file: &str| {
            let message =
                json!({"target": {"name": name}, "filenames": ["a.rmeta", file], "executable": null});
            artifact(&message).map(|(name, _)| name)
        };
        assert_eq!(name("klamm_client_core", "a.rlib").as_deref(), Some("client-core"));
        assert_eq!(name("tokio", "a.rlib").as_deref(), Some("libraries"));
        assert_eq!(name("klamm_wire_derive", "a.so"), None);
    }
}
