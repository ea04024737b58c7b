//! Listeners with TLS, and the tools as their clients: handshakes that fail, the start, new certificates.

use std::fs;
use std::io::Write;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use klamm_assembly::{Issued, Profile};
use tempfile::TempDir;

use crate::process::{Client, Node, klamm, refusal_of};

const LISTENER: &str = "listener.name.ssl.";

/// The files of a node whose listeners use TLS and require certificates.
struct Files {
    dir: TempDir,
    authority: Issued,
}

fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_millis() as i64
}

fn profile(name: &str) -> Profile {
    Profile::new(name, &["127.0.0.1"], now_ms())
}

/// Valid until the first day of 2100 and `days` more.
fn lasting(days: i64) -> Profile {
    Profile { not_after_ms: (47_482 + days) * 86_400_000, ..profile("broker") }
}

fn expired(name: &str) -> Profile {
    Profile { not_before_ms: 0, not_after_ms: 1_000, ..profile(name) }
}

impl Files {
    fn new() -> Files {
        let authority = Issued::self_signed(&Profile::authority("CA", now_ms())).expect("random numbers");
        let files = Files { dir: TempDir::new().expect("a folder"), authority };
        files.write("ca.pem", &files.authority.certificate_pem());
        files.issue("node.pem", &lasting(0));
        files.issue("ann.pem", &profile("ann"));
        files
    }

    fn path(&self, name: &str) -> String {
        self.dir.path().join(name).to_str().expect("a name of characters").to_owned()
    }

    /// Replaces the file in one step.
    fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.path("new"), text)
            .and_then(|()| fs::rename(self.path("new"), self.path(name)))
            .expect("a file");
        self.path(name)
    }

    fn issue(&self, name: &str, profile: &Profile) -> String {
        let issued = self.authority.issue(profile).expect("random numbers");
        self.write(name, &(issued.key_pem() + &issued.certificate_pem()))
    }

    fn stores(&self, key_store: &str) -> String {
        let (keys, trusted) = (self.path(key_store), self.path("ca.pem"));
        format!(
            "ssl.keystore.type=PEM\nssl.keystore.location={keys}\nssl.truststore.type=PEM\nssl.truststore.location={trusted}\n"
        )
    }

    /// `klamm serve` with `more` lines in its file.
    fn serve(&self, more: &str) -> Command {
        let text = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\n\
             controller.listener.names=CONTROLLER\nlisteners=SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
             listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL\ninter.broker.listener.name=SSL\n\
             ssl.client.auth=required\nlog.dirs={}\n{}{more}",
            self.path("data"),
            self.stores("node.pem")
        );
        let mut command = klamm();
        command
            .env("CLUSTER_ID", "MkU3OEVBNTcwNTJENDM2Qg")
            .args(["serve", &self.write("server.properties", &text)]);
        command
    }

    /// Runs a tool with a key store; returns all of its output.
    fn tool(&self, node: &Node, key_store: &str, words: &[&str]) -> Result<String, String> {
        let file =
            self.write("client.properties", &format!("security.protocol=SSL\n{}", self.stores(key_store)));
        let address = format!("127.0.0.1:{}", node.port);
        let output =
            klamm().args(words).args(["--bootstrap-server", &address, "--command-config", &file]).output();
        let output = output.expect("the program runs");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        if output.status.success() { Ok(text) } else { Err(text) }
    }

    fn configure(&self, node: &Node, key_store: &str) -> Result<String, String> {
        let setting = format!("{LISTENER}ssl.keystore.location={key_store}");
        self.tool(node, "ann.pem", &["kafka-configs", "--alter", "--broker", "1", "--add-config", &setting])
    }
}

#[track_caller]
fn assert_has(text: &str, expected: &str) {
    assert!(text.contains(expected), "no {expected:?} in {text}");
}

#[test]
fn a_protection_that_cannot_be_given_stops_the_start_and_the_check() {
    let files = Files::new();
    let registry = "klamm.schema.registry.listeners=http://127.0.0.1:0\nlistener.name.schema_registry.ssl.client.auth=required";
    let console = "klamm.console.listener=https://127.0.0.1:0\nklamm.console.allow.anonymous=true";
    for (more, options, cause) in [
        ("", "-Djdk.tls.namedGroups=x448", "jdk.tls.namedGroups"),
        ("", "-Dcom.sun.net.ssl.checkRevocation=true", "OCSP"),
        ("listener.name.ssl.principal.builder.class=a.Builder", "", "principal.builder.class"),
        ("listener.name.ssl.ssl.provider=BCJSSE", "", "ssl.provider"),
        (registry, "", "client certificate"),
        (
            &format!("{console}\nlistener.name.klamm_console.ssl.client.auth=required")
                .replace("https", "http"),
            "",
            "http has none",
        ),
        (
            &format!(
                "{console}\nauthorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
            ),
            "",
            "rights of the node's certificate",
        ),
    ] {
        assert_has(&refusal_of(files.serve(more).env("KAFKA_OPTS", options)), cause);
        let check =
            files.serve(more).env("KAFKA_OPTS", options).arg("--check").output().expect("the program runs");
        assert!(!check.status.success(), "{check:?}");
        assert_has(&String::from_utf8_lossy(&[check.stdout, check.stderr].concat()), cause);
    }
    let lines = Node::serve(&mut files.serve("listener.name.sls.ssl.client.auth=required")).stop_and_read();
    assert_has(&lines.concat(), "listener.name.sls.ssl.client.auth has no effect");
}

#[test]
fn the_certificate_names_the_principal() {
    let files = Files::new();
    let mut node = Node::serve(&mut files.serve(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:BROKER;User:ANN\nssl.principal.mapping.rules=RULE:CN=([a-z]+)/$1/U",
    ));
    let create = ["kafka-topics", "--create", "--topic", "orders"];
    files.issue("bob.pem", &profile("bob"));
    assert_has(&files.tool(&node, "bob.pem", &create).expect_err("no right"), "uthoriz");
    files.tool(&node, "ann.pem", &create).expect("a super user");

    files.issue("old.pem", &expired("ann"));
    assert_has(&files.tool(&node, "old.pem", &create).expect_err("refused"), "expired");
    assert_has(
        &node.line_with("SSL handshake failed"),
        "the certificate of CN=ann expired on Thu Jan 01 00:00:01 UTC 1970",
    );
    let log = node.stop_and_read().join("\n");
    assert_has(
        &log,
        "listener SSL (SSL): encryption: TLSv1.2 or TLSv1.3, certificate CN=broker valid until 2100-01-01; \
         authentication: client certificate; authorization: ACLs",
    );
}

#[test]
fn plaintext_and_unfinished_handshakes_are_closed() {
    let files = Files::new();
    let mut node = Node::serve(&mut files.serve(""));
    node.connect().socket.write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255]).expect("open");
    assert_has(&node.line_with("SSL handshake failed"), "set security.protocol=SSL");
    drop(node);

    let mut node = Node::serve(&mut files.serve("klamm.authentication.max.ms=1"));
    let mut client = Client::to("127.0.0.1", node.port);
    // The node may have closed the connection already.
    let _ = client.socket.write_all(&[0x16, 3, 1]);
    assert!(client.ended());
    node.line_with("not complete within klamm.authentication.max.ms");
}

#[test]
fn the_check_names_what_stops_the_start() {
    let files = Files::new();
    let cases = [
        (
            format!("{LISTENER}ssl.keystore.location={}", files.path("ca.pem")),
            "ca.pem contains no private key",
        ),
        (
            format!("ssl.truststore.location={}", files.path("ann.pem")),
            "cannot connect to each other: unknown CA",
        ),
        ("ssl.principal.mapping.rules=RULE:(/x/".to_owned(), "ssl.principal.mapping.rules: Invalid rule"),
    ];
    for (line, expected) in cases {
        assert_has(&refusal_of(&mut files.serve(&line)), expected);
        let checked = files.serve(&line).arg("--check").output().expect("the program runs");
        assert_has(&String::from_utf8_lossy(&checked.stdout), expected);
        assert_eq!(checked.status.code(), Some(2));
    }
}

#[test]
fn a_new_file_is_used_only_if_it_is_good() {
    let files = Files::new();
    let mut node =
        Node::serve(&mut files.serve("listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT"));
    for (profile, expected) in
        [(expired("broker"), "expired"), (profile("other"), "DistinguishedName does not match")]
    {
        files.issue("node.pem", &profile);
        assert_has(&node.line_with("the old key stays in use"), expected);
        files.tool(&node, "ann.pem", &["kafka-topics", "--list"]).expect("the old certificate");
    }
    files.issue("node.pem", &lasting(1));
    assert_has(&node.line_with("reloaded"), "valid until 2100-01-02");
    files.tool(&node, "ann.pem", &["kafka-topics", "--list"]).expect("the new certificate");
}

#[test]
fn kafka_configs_changes_the_key_store_also_for_the_next_start() {
    let files = Files::new();
    let mut node = Node::serve(&mut files.serve(""));
    let renamed = files.issue("renamed.pem", &profile("other"));
    assert_has(&files.configure(&node, &renamed).expect_err("another name"), "ssl.allow.dn.changes");
    assert_has(
        &files.configure(&node, &files.path("none.pem")).expect_err("no file"),
        "none.pem cannot be read",
    );
    files.configure(&node, &files.issue("next.pem", &lasting(1))).expect("the same names");
    assert_has(&node.line_with("listener SSL: reloaded"), "valid until 2100-01-02");
    node.stop_and_read();

    let mut node = Node::spawn(&mut files.serve(""));
    assert_has(&node.line_with("listener SSL (SSL)"), "valid until 2100-01-02");
}

/// The listener `SSL` with SASL instead of TLS.
const SASL: &str = "listener.security.protocol.map=SSL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
    sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
    listener.name.ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
    username=\"ann\" password=\"secret\" user_ann=\"secret\";\n";

#[test]
fn size_and_time_are_limited_until_sasl_is_complete() {
    let files = Files::new();
    let mut node = Node::serve(&mut files.serve(SASL));
    let mut stranger = node.connect();
    stranger.socket.write_all(&65_537u32.to_be_bytes()).expect("open");
    assert!(stranger.ended());
    node.line_with("larger than the 65536 bytes that are allowed before the authentication");

    let mut client = node.connect();
    assert_eq!(client.ask(17, 1, b"\0\x05PLAIN").expect("a handshake")[..2], [0, 0]);
    assert_eq!(client.ask(36, 0, b"\0\0\0\x0b\0ann\0secret").expect("a login")[..2], [0, 0]);
    // DescribeGroups with 100 KB of names.
    let group = [&[0, 248][..], &[b'g'; 248]].concat();
    assert!(client.ask(15, 0, &[&400u32.to_be_bytes()[..], &group.repeat(400)].concat()).is_some());
    drop(node);

    let mut node = Node::serve(&mut files.serve(&format!("{SASL}klamm.authentication.max.ms=1")));
    assert!(node.connect().ended());
    node.line_with("has not authenticated itself within klamm.authentication.max.ms");
}
