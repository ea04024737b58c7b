//! Writes the data directories of the tests.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use tempfile::TempDir;

use super::{said, serve};
use crate::process::Node;

const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
const READ: &str = "kafka-console-consumer --include .* --from-beginning --formatter-property print.key=true \
    --formatter-property print.headers=true --formatter-property print.timestamp=true \
    --formatter-property print.partition=true --formatter-property print.offset=true";

struct Writer {
    node: Node,
}

fn klamm() -> Command {
    let mut command =
        Command::new(std::env::var_os("KLAMM_WRITER").expect("KLAMM_WRITER is the binary that writes"));
    command.env_clear().stdin(Stdio::null());
    command
}

fn archives() -> PathBuf {
    let commit = std::env::var("KLAMM_WRITER_COMMIT").expect("KLAMM_WRITER_COMMIT names the folder");
    let directory = super::archives(&commit);
    fs::create_dir_all(&directory).expect("a folder");
    directory
}

#[test]
#[ignore = "writes the test data"]
fn write() {
    let directory = TempDir::new().expect("a folder");
    let dir = directory.path();
    let writer = Writer::start(dir);
    writer.fill();
    writer.keep_answers("stopped");
    writer.node.signal("TERM");
    assert!(writer.node.wait().0.success());
    pack(dir, "stopped");

    let writer = Writer::start(dir);
    for codec in CODECS {
        writer.produce(codec, codec, 40..60);
    }
    writer.run("kafka-consumer-groups --group readers --topic lz4 --reset-offsets --to-offset 7 --execute");
    writer.keep_answers("killed");
    writer.node.signal("KILL");
    writer.node.wait();
    pack(dir, "killed");

    let writer = Writer::start(dir);
    writer.run("kafka-topics --create --topic durable --config klamm.durability=commit");
    // The first append syncs its segment, the later ones only the write-ahead log.
    writer.produce("durable", "none", 0..10);
    let segment = fs::File::options().write(true).open(dir.join("durable-0/00000000000000000000.log"));
    let segment = segment.expect("a segment");
    let synced = segment.metadata().expect("its size").len();
    writer.produce("durable", "none", 10..20);
    writer.produce("durable", "lz4", 20..30);
    writer.keep_answers("power-failure");
    writer.node.signal("KILL");
    writer.node.wait();
    segment.set_len(synced).expect("a file that is open for writing");
    pack(dir, "power-failure");
}

impl Writer {
    fn start(dir: &Path) -> Writer {
        // Starts compaction at once.
        Writer {
            node: serve(klamm(), dir, &["offsets.topic.num.partitions=1", "log.cleaner.backoff.ms=100"]),
        }
    }

    fn run(&self, command: &str) {
        said(klamm(), &self.node, command);
    }

    fn fill(&self) {
        for codec in CODECS {
            self.run(&format!("kafka-topics --create --topic {codec} --partitions 2"));
            self.produce(codec, codec, 0..40);
        }
        self.run("kafka-topics --create --topic deleted");
        self.produce("deleted", "none", 0..10);
        self.run("kafka-topics --delete --topic deleted");

        let compacted =
            "--config cleanup.policy=compact --config min.cleanable.dirty.ratio=0.01 --config segment.ms=50";
        self.run(&format!("kafka-topics --create --topic compacted {compacted}"));
        for round in 0..4 {
            self.produce("compacted", "lz4", round * 5..round * 5 + 10);
            // Older than segment.ms: the next batch begins a segment.
            thread::sleep(Duration::from_millis(200));
        }
        thread::sleep(Duration::from_secs(2));

        self.run("kafka-console-consumer --topic gzip --group readers --from-beginning --max-messages 25");
        let offsets = r#"{"partitions": [{"topic": "zstd", "partition": 0, "offset": 11}], "version": 1}"#;
        let file = TempDir::new().expect("a folder");
        let file = file.path().join("offsets.json");
        fs::write(&file, offsets).expect("a file");
        self.run(&format!("kafka-delete-records --offset-json-file {}", file.display()));
        self.run("kafka-configs --alter --entity-type topics --entity-name gzip --add-config max.message.bytes=2000000");
        self.run(
            "kafka-configs --alter --entity-type brokers --entity-name 1 --add-config log.cleaner.threads=2",
        );
        self.run("kafka-configs --alter --entity-type brokers --entity-default --add-config message.max.bytes=1500000");
    }

    /// Keys repeat, so that compaction has something to do; every seventh record has no value, in a compacted topic.
    fn produce(&self, topic: &str, codec: &str, numbers: std::ops::Range<u32>) {
        let mut command = klamm();
        command.args(["kafka-console-producer", "--topic", topic, "--compression-codec", codec]);
        command.args(["--bootstrap-server", &format!("localhost:{}", self.node.port)]);
        for property in ["parse.key=true", "parse.headers=true", "null.marker=NULL"] {
            command.args(["--reader-property", property]);
        }
        let mut producer = command.stdin(Stdio::piped()).spawn().expect("the program runs");
        let mut input = producer.stdin.take().expect("piped");
        for number in numbers {
            let value = match (topic, number % 7) {
                ("compacted", 0) => "NULL".to_owned(),
                _ => format!("{topic} {number} {}", "la".repeat(number as usize % 20)),
            };
            writeln!(input, "number:{number},kind:test\tkey-{}\t{value}", number % 12).expect("it reads");
        }
        drop(input);
        assert!(producer.wait().expect("our child").success());
    }

    fn keep_answers(&self, name: &str) {
        let records = said(klamm(), &self.node, &format!("{READ} --timeout-ms 5000")).lines().count();
        let commands = [
            "kafka-topics --describe",
            "kafka-get-offsets --exclude-internal-topics --time earliest",
            "kafka-get-offsets --exclude-internal-topics --time latest",
            "kafka-configs --describe --entity-type topics",
            "kafka-configs --describe --entity-type brokers",
            "kafka-consumer-groups --describe --all-groups",
            &format!("{READ} --max-messages {records}"),
        ];
        let responses =
            commands.map(|command| format!("$ {command}\n{}", said(klamm(), &self.node, command)));
        fs::write(archives().join(format!("{name}.txt")), responses.concat()).expect("a file");
    }
}

fn pack(dir: &Path, name: &str) {
    let mut tar = Command::new("tar");
    tar.args(["--sparse", "--owner=0", "--group=0", "--numeric-owner", "-czf"]);
    let status = tar.arg(archives().join(format!("{name}.tar.gz"))).arg("-C").arg(dir).arg(".").status();
    assert!(status.expect("tar runs").success());
}
