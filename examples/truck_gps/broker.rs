//! The broker of the example: an existing one, or one that it starts.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use crate::Outcome;

/// A broker's address; a broker that the example has started is stopped on drop.
pub struct Broker {
    address: String,
    registry: Option<String>,
    process: Option<Child>,
}

impl Broker {
    pub fn elsewhere(address: String) -> Broker {
        Broker { address, registry: None, process: None }
    }

    /// The broker of `--bootstrap-server`, or without arguments a new one.
    pub fn of_arguments(example: &str) -> Outcome<Broker> {
        match &std::env::args().skip(1).collect::<Vec<_>>()[..] {
            [] => Broker::start(),
            [flag, server] if flag == "--bootstrap-server" => Ok(Broker::elsewhere(server.clone())),
            _ => Err(format!("usage: {example} [--bootstrap-server HOST:PORT]").into()),
        }
    }

    /// Starts `klamm dev --ephemeral` on a free port, and reads the addresses from its output.
    pub fn start() -> Outcome<Broker> {
        let mut command = Command::new(build_klamm()?);
        command.args(["dev", "--ephemeral", "--port", "0"]);
        let mut process = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        let output = process.stdout.take().ok_or("no output of the broker")?;
        let mut broker = Broker { address: String::new(), registry: None, process: Some(process) };
        let mut lines = BufReader::new(output).lines();
        for line in lines.by_ref() {
            let line = line?;
            let after = |text| line.split_once(text).map(|(_, address)| address.trim().to_owned());
            broker.address.extend(after("Kafka on "));
            broker.registry = after("Schema Registry on ");
            if broker.registry.is_some() {
                break;
            }
        }
        if broker.address.is_empty() || broker.registry.is_none() {
            return Err("the broker has not printed its addresses".into());
        }
        // The rest of the output is read, so that the broker never blocks on a full pipe.
        std::thread::spawn(move || lines.for_each(drop));
        Ok(broker)
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    /// The URL of the Schema Registry, if the example has started the broker.
    pub fn registry(&self) -> Option<&str> {
        self.registry.as_deref()
    }
}

impl Drop for Broker {
    /// Asks it to stop, as Ctrl-C would, and waits until its folder is gone.
    fn drop(&mut self) {
        let Some(mut process) = self.process.take() else { return };
        let asked = Command::new("kill").args(["-TERM", &process.id().to_string()]).status();
        if !asked.is_ok_and(|status| status.success()) {
            let _ = process.kill();
        }
        let _ = process.wait();
    }
}

/// The `klamm` binary of the same build as this example, built if it is missing or out of date.
fn build_klamm() -> Outcome<PathBuf> {
    let example = std::env::current_exe()?;
    let profile = example.ancestors().nth(2).ok_or("the example is not in a target directory")?;
    if let Some(cargo) = std::env::var_os("CARGO") {
        let mut build = Command::new(cargo);
        build.args(["build", "--quiet", "--bin", "klamm", "--manifest-path"]);
        build.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml"));
        if profile.ends_with("release") {
            build.arg("--release");
        }
        if !build.status()?.success() {
            return Err("klamm could not be built".into());
        }
    }
    Ok(profile.join("klamm"))
}
