//! Programs that xtask starts and that may build the workspace.

use std::ffi::OsStr;
use std::io;
use std::process::Command;

/// A command without the variables with which `cargo run` describes the package xtask. The build script of `ring` watches
/// them, so each change between `cargo xtask` and plain `cargo` would rebuild `ring` and all that depends on it.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os() {
        if name
            .to_str()
            .is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
        {
            command.env_remove(name);
        }
    }
    command
}

/// The cargo that started xtask.
pub fn cargo() -> Command {
    command(std::env::var_os("CARGO").unwrap_or("cargo".into()))
}

/// Runs a command; any exit code but 0 is an error.
pub fn succeed(command: &mut Command) -> io::Result<()> {
    match command.status()? {
        status if status.success() => Ok(()),
        status => Err(io::Error::other(format!("{}: {status}", command.get_program().display()))),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_child_does_not_see_the_package_of_its_parent() {
        assert!(std::env::var_os("CARGO_PKG_NAME").is_some(), "cargo sets it for tests");
        let output =
            super::command("sh").args(["-c", "echo $CARGO_PKG_NAME$CARGO_MANIFEST_DIR"]).output().unwrap();
        assert_eq!(output.stdout, b"\n");
    }
}
