//! Kafka's own producer and consumer, with their default settings and LZ4.

use std::process::Stdio;
use std::{fs, io};

use super::throughput::CPU_PER_GB;
use super::turn::{FLOWS, Figures, Turn};
use crate::kafka;
use crate::load::batches::json;

/// Number of different values. Batches of the default size have fewer.
const VALUES: usize = 1024;

/// A gigabyte is one of values here, before their compression.
pub fn produce_and_consume(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let jars = turn.jars.ok_or_else(|| io::Error::other("Java's clients need --kafka"))?;
    let mut random = 1;
    let file = turn.server.home().join("values");
    fs::write(&file, (0..VALUES).flat_map(|_| json(&mut random)).collect::<Vec<_>>())?;
    let count = turn.effort.flow_bytes / 2 / 1024;
    // The client prints its seconds, without the start of the JVM.
    let run = |role: &str| {
        let mut java = kafka::client(jars, turn.server.home());
        java.args([role, &turn.server.port().to_string(), turn.topic, &count.to_string()]).arg(&file);
        let (output, cpu) = turn.with_cpu(|| java.stdin(Stdio::null()).output())?;
        let seconds = String::from_utf8_lossy(&output.stdout).trim().parse::<f64>();
        let seconds =
            seconds.map_err(|_| io::Error::other(String::from_utf8_lossy(&output.stderr).into_owned()))?;
        Ok::<_, io::Error>([cpu, seconds].map(|figure| figure * 1e9 / (count * 1024) as f64))
    };
    let (produced, consumed) = turn.with_topic(FLOWS, |_| Ok((run("produce")?, run("consume")?)))?;
    Ok(vec![
        (CPU_PER_GB, produced[0]),
        ("s/GB", produced[1]),
        ("CPU s/GB, consumer", consumed[0]),
        ("s/GB, consumer", consumed[1]),
    ])
}
