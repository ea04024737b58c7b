//! Which certificates are accepted, and what both sides say about the others.

use klamm_transport::HandshakeFault;
use klamm_transport::tls::{Credentials, Issued, Profile, check_handshake, check_replacement};
use tokio::io::AsyncReadExt;

use crate::sides::*;

const VERSIONS: [&str; 2] = ["TLSv1.2", "TLSv1.3"];

fn load(side: &Side) -> Credentials {
    Credentials::load(&side.options()).expect("valid stores")
}

/// Whether a client that trusts `trusted` accepts a server with `chain`.
fn verdict(trusted: &Issued, chain: &[&Issued]) -> Result<(), String> {
    check_handshake(&load(&side().trusting(trusted)), &load(&side().presenting(chain)))
        .map_err(|it| it.to_string())
}

fn expired(profile: Profile) -> Profile {
    Profile { not_before_ms: 1_500_000_000_000, not_after_ms: 1_600_000_000_000, ..profile }
}

fn version_1(name: &str) -> Profile {
    Profile { is_version_1: true, ..Profile::new(name, &[], now_ms()) }
}

#[tokio::test]
async fn the_host_must_be_in_the_certificate_unless_the_check_is_off() {
    let (client, server) = matching_sides();
    connected(&client, "LOCALHOST", &server).await;
    connected(&client, "127.0.0.1", &server).await;
    for host in ["broker", "127.0.0.2", "not a name"] {
        let (of_client, of_server) = handshake(&client, host, &server).await;
        assert_says(
            of_client,
            "wrong host name: the certificate of CN=broker is for [localhost, 127.0.0.1], not for",
        );
        assert_says(of_server, "for another host");
    }
    connected(&client.set("ssl.endpoint.identification.algorithm", ""), "broker", &server).await;
}

#[tokio::test]
async fn version_1_with_the_host_in_the_common_name_works_on_both_sides() {
    let authority = authority("CA");
    let both = side().trusting(&authority).presenting(&[&issue(&authority, version_1("localhost"))]);
    for version in VERSIONS {
        let both = both.clone().set("ssl.client.auth", "required").set("ssl.enabled.protocols", version);
        let (_, server) = connected(&both, "localhost", &both).await;
        assert_eq!(server.peer_name().as_deref(), Some("CN=localhost"));
        assert_says(handshake(&both, "other", &both).await.0, "wrong host name");
    }
}

#[test]
fn chains_lead_through_authorities_only() {
    let (root, impostor) = (authority("root"), authority("root"));
    let middle = issue(&root, Profile::authority("middle", now_ms()));
    let (ordinary, old) = (issue(&root, localhost()), issue(&root, version_1("old")));
    let lapsed = issue(&root, expired(Profile::authority("lapsed", now_ms())));
    for profile in [localhost(), version_1("broker"), Profile::new("broker", &[], now_ms())] {
        let from = |issuer| issue(issuer, Profile { common_name: "leaf".into(), ..profile.clone() });
        assert_eq!(verdict(&root, &[&from(&middle), &middle, &root]), Ok(()));
        assert_eq!(verdict(&middle, &[&from(&middle)]), Ok(()));
        assert_says(
            verdict(&root, &[&from(&middle)]),
            "unknown CA: the certificate of CN=leaf comes from CN=middle",
        );
        assert_says(
            verdict(&root, &[&from(&impostor), &impostor]),
            "CN=root in the trust store or a CA below it has another key",
        );
        assert_says(verdict(&root, &[&from(&ordinary), &ordinary]), "the certificate of CN=leaf");
        assert_says(verdict(&root, &[&from(&old), &old]), "the certificate of CN=leaf");
        assert_says(verdict(&root, &[&from(&lapsed), &lapsed]), "the certificate of CN=lapsed expired");
    }
}

#[test]
fn a_chain_may_have_several_authorities_of_the_same_name() {
    let root = authority("root");
    let [first, second, third] = [(); 3].map(|()| issue(&root, Profile::authority("middle", now_ms())));
    let leaf = issue(&second, localhost());
    assert_eq!(verdict(&root, &[&leaf, &first, &second]), Ok(()));
    assert_eq!(verdict(&root, &[&leaf, &first, &third, &second]), Ok(()));
}

#[tokio::test]
async fn an_invalid_host_name_matches_no_certificate() {
    let authority = authority("CA");
    let server = side().presenting(&[&issue(&authority, Profile::new("broker", &["0.0.0.0"], now_ms()))]);
    assert_says(handshake(&side().trusting(&authority), "not a name", &server).await.0, "wrong host name");
}

#[test]
fn a_trusted_self_signed_certificate_vouches_only_for_itself() {
    let own = Issued::self_signed(&localhost()).expect("random numbers");
    assert_eq!(verdict(&own, &[&own]), Ok(()));
    for profile in [Profile::new("admin", &["localhost"], now_ms()), version_1("admin")] {
        assert_says(verdict(&own, &[&issue(&own, profile), &own]), "unknown CA");
    }
    let authority = authority("CA");
    assert_eq!(verdict(&authority, &[&authority]), Ok(()));
    assert_says(verdict(&authority, &[&own]), "is self-signed and not in the trust store");
}

#[tokio::test]
async fn both_sides_name_what_is_wrong_with_a_client_certificate() {
    let (authority, other) = (authority("CA"), authority("other"));
    let (client, ann) = (side().trusting(&authority), Profile::new("ann", &[], now_ms()));
    let server =
        client.clone().presenting(&[&issue(&authority, localhost())]).set("ssl.client.auth", "required");
    let cases = [
        (client.clone(), "the client has no certificate", "requires a certificate"),
        (client.clone().presenting(&[&issue(&other, ann.clone())]), "comes from CN=other", "unknown CA"),
        (
            client.presenting(&[&issue(&authority, expired(ann))]),
            "expired on Sun Sep 13 12:26:40 UTC 2020",
            "expired",
        ),
    ];
    for version in VERSIONS {
        for (client, server_says, client_says) in cases.clone() {
            let (of_client, of_server) =
                handshake(&client.set("ssl.enabled.protocols", version), "localhost", &server).await;
            assert_says(of_server, server_says);
            let Ok(mut stream) = of_client else {
                assert_says(of_client, client_says);
                continue;
            };
            let error = stream.read(&mut [0]).await.expect_err("an alert");
            assert!(HandshakeFault::of(&error).is_some_and(|fault| !fault.is_retriable()), "{error}");
            assert_says(Err::<(), _>(error), client_says);
        }
    }
}

#[tokio::test]
async fn a_requested_certificate_may_be_missing_but_not_invalid() {
    let (client, server) = matching_sides();
    let server = server.trusting(&authority("clients")).set("ssl.client.auth", "requested");
    assert_eq!(connected(&client, "localhost", &server).await.1.peer_name(), None);
    let client = client.presenting(&[&authority("stranger")]);
    assert_says(handshake(&client, "localhost", &server).await.1, "unknown CA");
}

#[tokio::test]
async fn a_replacement_reaches_all_clones() {
    let ((old_client, old_server), (client, server)) = (matching_sides(), matching_sides());
    let (connector, acceptor) = (old_client.connector(), old_server.acceptor());
    connector.clone().replace(&client.connector());
    let ends = tcp_pair().await;
    assert_says(
        tokio::join!(connector.connect(ends.0, "localhost"), acceptor.accept(ends.1)).0,
        "unknown CA",
    );
    acceptor.clone().replace(&server.acceptor());
    let ends = tcp_pair().await;
    tokio::try_join!(connector.connect(ends.0, "localhost"), acceptor.accept(ends.1)).expect("the new ones");
}

#[test]
fn a_replacement_keeps_the_names_unless_changes_are_allowed() {
    let authority = authority("CA");
    let with =
        |name, hosts| load(&side().presenting(&[&issue(&authority, Profile::new(name, hosts, now_ms()))]));
    let old = with("broker", &["a"]);
    assert!(check_replacement(&old, &with("Broker", &["b", "a"]), false, false).is_ok());
    assert_says(
        check_replacement(&old, &with("other", &["a"]), false, true),
        "DistinguishedName does not match",
    );
    assert_says(check_replacement(&old, &with("broker", &["b"]), true, false), "existing={a}, new={b}");
    assert!(check_replacement(&old, &with("other", &["b"]), true, true).is_ok());
    assert_says(check_replacement(&old, &load(&side()), true, true), "only be added or removed by a restart");
}
