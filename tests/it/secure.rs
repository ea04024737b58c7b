//! `klamm dev --secure` with the tools and the library, as its user runs them.

use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use klamm_client_core::admin::acls::{AclFilter, describe_acls};
use klamm_client_core::properties::{self, Properties, parse_properties};
use klamm_client_core::{Cluster, Security};
use tempfile::TempDir;

use crate::metrics::get;
use crate::process::{Node, PATIENCE, free_port, klamm, refusal_of};

const FILES: [&str; 7] = [
    "klamm-secrets.properties",
    "ca.pem",
    "node.pem",
    "client.properties",
    "client.librdkafka",
    "app.properties",
    "app.librdkafka",
];

fn dev(dir: &Path) -> Command {
    let mut command = klamm();
    command.args(["dev", "--port", "0", "--override", "offsets.topic.num.partitions=1", "--dir"]).arg(dir);
    command
}

fn read(file: &Path) -> Properties {
    parse_properties(&fs::read(file).expect("a file")).expect("properties")
}

/// Runs tools with one client file.
struct User {
    file: PathBuf,
}

impl User {
    fn of(dir: &Path, name: &str) -> User {
        User { file: dir.join(format!("{name}.properties")) }
    }

    /// The same with other settings.
    fn with(&self, name: &str, lines: &str) -> User {
        let file = self.file.with_file_name(format!("{name}.properties"));
        fs::write(&file, fs::read_to_string(&self.file).expect("a file") + lines).expect("writable");
        User { file }
    }

    /// Standard output after a success; otherwise both streams.
    fn tries(&self, line: &str, input: &str) -> Result<String, String> {
        let mut command = klamm();
        command.args(line.split(' ')).args(["--bootstrap-server", &read(&self.file)["bootstrap.servers"]]);
        command.arg("--command-config").arg(&self.file);
        let mut tool = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("runs");
        tool.stdin.take().expect("piped").write_all(input.as_bytes()).expect("open");
        let output = tool.wait_with_output().expect("our child");
        let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("text"));
        if output.status.success() { Ok(out) } else { Err(out + &err) }
    }

    /// Repeats the tool until it succeeds, since brokers learn of changes one after the other.
    fn runs(&self, line: &str, input: &str) -> String {
        let end = Instant::now() + PATIENCE;
        loop {
            match self.tries(line, input) {
                Ok(out) => return out,
                Err(printed) => assert!(Instant::now() < end, "{line}: {printed}"),
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    #[track_caller]
    fn is_refused(&self, line: &str, cause: &str) {
        let printed = self.tries(line, "").expect_err(line);
        assert!(printed.contains(cause), "{line}: {printed}");
    }
}

fn jaas(options: &str) -> String {
    format!("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required {options};\n")
}

const ALLOW: &str = "kafka-acls --add --allow-principal User:app --producer --consumer --topic t --group *";
const PRODUCE: &str = "kafka-console-producer --topic t --sync";
const CONSUME: &str = "kafka-console-consumer --topic t --from-beginning --max-messages 1";

#[test]
fn a_node_admits_only_its_clients_and_keeps_their_keys() {
    let directory = TempDir::new().expect("a folder");
    let dir = &directory.path().join("my d\u{e4}ta");
    let (admin, app) = (User::of(dir, "client"), User::of(dir, "app"));
    let node = Node::start(dev(dir).arg("--secure"));
    let mode = |path: &Path| fs::metadata(path).expect("exists").permissions().mode() & 0o777;
    assert_eq!((mode(dir), FILES.map(|name| mode(&dir.join(name)))), (0o700, [0o600; 7]));
    admin.runs("kafka-topics --create --topic t", "");
    app.is_refused("kafka-topics --create --topic other", "TopicAuthorizationException");
    app.is_refused(ALLOW, "ClusterAuthorizationException");
    admin.runs(ALLOW, "");
    app.runs(PRODUCE, "hello\n");

    let list = "kafka-topics --list";
    admin.with("password", &jaas("username=admin password=wrong")).is_refused(list, "invalid credentials");
    admin.with("mechanism", "sasl.mechanism=PLAIN\n").is_refused(list, "UnsupportedSaslMechanismException");
    admin.with("plaintext", "security.protocol=PLAINTEXT\n").is_refused(list, "set security.protocol to SSL");
    admin.with("store", "ssl.truststore.location=/missing.pem\n").is_refused(list, "/missing.pem");
    assert_eq!(admin.with("sha-256", "sasl.mechanism=SCRAM-SHA-256\n").runs(list, ""), "t\n");

    let before = admin.with("before", "");
    node.stop_and_read();
    assert!(refusal_of(&mut dev(dir)).contains("was created with --secure; add that option"));
    let node = Node::start(dev(dir).arg("--secure"));
    assert_eq!(app.runs(CONSUME, ""), "hello\n");
    assert_eq!(
        acls_by_library(&before.with("moved", &format!("bootstrap.servers=localhost:{}\n", node.port))),
        5
    );
}

/// The number of ACLs.
fn acls_by_library(user: &User) -> usize {
    let mut given = read(&user.file);
    let security = Security::take(&mut given).expect("valid");
    let cluster = Cluster::with_security(properties::admin(&given).expect("valid").cluster, security);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(describe_acls(&cluster, &AclFilter::default())).expect("a super user").len()
}

#[test]
fn directories_have_their_own_keys_and_do_not_change_their_kind() {
    let [one, other, open] = [(); 3].map(|()| TempDir::new().expect("a folder"));
    let _nodes = [&one, &other].map(|dir| Node::start(dev(dir.path()).arg("--secure")));
    let [first, second] = [&one, &other].map(|dir| read(&dir.path().join("klamm-secrets.properties")));
    assert!(first.iter().all(|(name, secret)| second[name] != *secret));
    let servers = &read(&other.path().join("client.properties"))["bootstrap.servers"];
    let astray = User::of(one.path(), "client").with("astray", &format!("bootstrap.servers={servers}\n"));
    astray.is_refused("kafka-topics --list", "SslAuthenticationException");
    Node::dev(open.path()).stop_and_read();
    assert!(refusal_of(dev(open.path()).arg("--secure")).contains("was created without --secure"));
}

/// Creates and uses a token, a user and a sensitive setting, and fails to log in. Returns their secrets.
fn plant_secrets(admin: &User) -> Vec<String> {
    let created = admin.runs("kafka-delegation-tokens --create --max-life-time-period -1", "");
    let row: Vec<&str> = created.lines().last().expect("a table").split_whitespace().collect();
    let token = admin
        .with("token", &jaas(&format!("username=\"{}\" password=\"{}\" tokenauth=true", row[0], row[1])));
    token.runs("kafka-topics --list", "");
    admin.runs(&format!("kafka-delegation-tokens --renew --renew-time-period -1 --hmac {}", row[1]), "");
    admin.runs("kafka-configs --alter --user bob --add-config SCRAM-SHA-512=[password=planted-password]", "");
    admin.with("bob", &jaas("username=bob password=planted-password")).runs("kafka-topics --list", "");
    let wrong = admin.with("wrong", &jaas("username=bob password=planted-mistake"));
    wrong.is_refused("kafka-topics --list", "invalid credentials");
    admin.runs(
        "kafka-configs --alter --broker 1 --add-config listener.name.unused.ssl.key.password=planted-setting",
        "",
    );
    vec![row[1].to_owned(), "planted-".to_owned()]
}

#[test]
fn a_cluster_replicates_and_shows_no_secret_at_the_most_verbose_level() {
    let directory = TempDir::new().expect("a folder");
    let (dir, admin) = (directory.path(), User::of(directory.path(), "client"));
    let cluster = Node::start(dev(dir).args(["--secure", "--nodes", "2"]));
    admin.runs("kafka-topics --create --topic t --config min.insync.replicas=2", "");
    admin.runs(PRODUCE, "replicated\n");
    let mut shown = cluster.stop_and_read();
    shown.extend(["1.log", "2.log"].map(|log| fs::read_to_string(dir.join(log)).expect("a log")));

    let ports = [free_port(), free_port()];
    let mut nodes = [1, 2].map(|id| {
        let mut serve = klamm();
        serve
            .arg("serve")
            .arg(dir.join(format!("{id}.properties")))
            .env("KAFKA_LOG4J_ROOT_LOGLEVEL", "TRACE");
        Node::spawn(serve.args(["--override", &format!("klamm.http.listener=127.0.0.1:{}", ports[id - 1])]))
    });
    nodes.iter_mut().for_each(|node| drop(node.line_with("Kafka Server started")));
    assert_eq!(admin.runs(CONSUME, ""), "replicated\n");
    // Only logged at level DEBUG.
    let servers = &read(&admin.file)["bootstrap.servers"];
    drop(TcpStream::connect(servers.split(',').next().expect("an address")).expect("the node listens"));
    let mut secrets = plant_secrets(&admin);
    shown.push(admin.runs("kafka-configs --describe --all --broker 1", ""));
    shown.extend(ports.map(|port| get(port, "/metrics").1));
    shown.extend(nodes.into_iter().rev().flat_map(Node::stop_and_read));

    let mut stored = read(&dir.join("klamm-secrets.properties"));
    stored.remove("ca.certificate");
    secrets.push(stored.remove("node.pem").expect("a key").lines().nth(2).expect("base64").to_owned());
    secrets.extend(stored.into_values());
    assert!(
        shown.iter().any(|text| text.contains("] DEBUG ") || text.contains("] TRACE ")),
        "the level has an effect"
    );
    for line in shown.iter().flat_map(|text| text.lines()) {
        assert!(!secrets.iter().any(|secret| line.contains(secret)), "{line}");
    }
}
