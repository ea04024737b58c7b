//! PEM as people save it, and stores that cannot be used.

use klamm_transport::tls::Credentials;

use crate::sides::*;

/// Loads a key store with these contents.
fn load(kind: &str, bytes: impl AsRef<[u8]>) -> Result<String, String> {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, bytes).expect("room on the disk");
    let mut side = side().set("ssl.keystore.type", kind).set("ssl.keystore.location", file.path().display());
    if kind != "PEM" {
        side = side.set("ssl.keystore.password", "secret");
    }
    let credentials = Credentials::load(&side.options()).map_err(|fault| fault.to_string())?;
    Ok(credentials.own_certificates().remove(0).subject)
}

#[test]
fn pem_needs_no_particular_line_ends_or_order() {
    let own = authority("own");
    let text = format!("Bag Attributes\n  name: x\n{}{}", own.certificate_pem(), own.key_pem());
    let utf_16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let variants = ["\r\n", " ", "", "\\n"]
        .map(|line_end| format!("\u{feff}{}", text.replace('\n', line_end)).into_bytes());
    for bytes in variants.into_iter().chain([utf_16]) {
        assert_eq!(load("PEM", bytes).as_deref(), Ok("CN=own"));
    }
}

#[test]
fn faults_name_the_setting_and_the_cause() {
    let (own, other) = (authority("own"), authority("other"));
    let (key, certificate) = (own.key_pem(), own.certificate_pem());
    let whole = format!("{key}{certificate}");
    assert_says(load("PEM", &key), "contains no certificate");
    assert_says(load("PEM", &certificate), "contains no private key");
    assert_says(load("PEM", format!("{whole}{}", other.key_pem())), "more than one private key");
    assert_says(
        load("PEM", format!("{}{whole}", other.certificate_pem())),
        "does not belong to its first certificate, that of CN=other",
    );
    assert_says(load("PEM", &whole[..whole.len() - 40]), "is incomplete");
    assert_says(load("PEM", [0xfe, 0xed, 0xfe, 0xed]), "set the type of the store to JKS or PKCS12");
    assert_says(load("JKS", &whole), "set the type of the store to PEM");
    assert_says(load("PKCS12", ""), "is incomplete");
    let missing = side().set("ssl.truststore.location", "/no/such.jks").options();
    assert_says(
        Credentials::load(&missing),
        "ssl.truststore.location=/no/such.jks cannot be read: No such file",
    );
}

#[test]
fn counts_in_a_store_are_not_trusted() {
    let header = [0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2];
    assert_says(load("JKS", [&header[..], &[0xff; 4], &[0; 20]].concat()), "is incomplete");
    assert_says(load("JKS", [&header[..], &[0; 4], &[0; 20]].concat()), "wrong password");
    assert_says(load("PKCS12", [0x30, 0x84, 0xff, 0xff, 0xff, 0xff, 2, 1, 3]), "is incomplete");
}
