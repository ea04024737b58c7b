//! What S3 and the services for credentials send, and the files `config` and `credentials` of Amazon's tools.

use bytes::Bytes;
use klamm_http::client::Fetched;
use klamm_store::Environment;
use klamm_store::fuzzing::refusal::Refusal;
use klamm_store::fuzzing::request::{Expected, Request};
use klamm_store::fuzzing::response::{self, Rejected};
use klamm_store::fuzzing::{Dialect, Element, Keys, ProfileFiles, escape};

use crate::input::{Input, seed, seeds_of};
use crate::parts::{Accepted, Part};

pub const XML: Part = Part::new("XML", xml, || seeds_of(&[], &[LISTING, ERROR, WEB_IDENTITY]));
pub const RESPONSES: Part = Part::new("responses of S3", responses, response_seeds);
pub const KEYS: Part = Part::new("temporary keys", keys, || seeds_of(&[], &[WEB_IDENTITY, ROLE]));
pub const PROFILES: Part = Part::new("profiles", profile, profile_seeds);

const LISTING: &str = r#"<?xml version="1.0"?><s3:ListBucketResult xmlns:s3='a>b'><!-- c --><IsTruncated/>
<Contents><Key>a&amp;&#x62;&#99;<![CDATA[<d>]]></Key><Size>7</Size></Contents></s3:ListBucketResult>"#;
const ERROR: &str =
    "<Error><Code>SlowDown</Code><Message>Not so fast.</Message><Region>eu-west-1</Region></Error>";
const WEB_IDENTITY: &str = "<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>id</AccessKeyId>\
    <SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken>\
    <Expiration>2026-03-01T14:30:00.5Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult></R>";
const ROLE: &str = r#"{"AccessKeyId":"id","SecretAccessKey":"secret","Token":"token","Expiration":"2026-03-01T14:30:00+01:00"}"#;

/// Each text is the same after it was escaped, and what follows the root does not change a document.
fn xml(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    let escaped = Element::parse(format!("<a><b>{}</b></a>", escape(text)).as_bytes()).expect("a document");
    assert_eq!(escaped.text("b").unwrap_or_default(), text);
    let root = Element::parse(text.as_bytes())?;
    let longer = Element::parse(format!("{text}<more>").as_bytes()).expect("the same root");
    assert_eq!(format!("{longer:?}"), format!("{root:?}"));
    Some(())
}

/// A response that is accepted is a success of the requested kind, and the message of any other is one line.
fn responses(mut input: Input<'_>) -> Accepted {
    let start = u64::from(input.byte());
    let len = 1 + u64::from(input.byte());
    let expected = match input.byte() % 4 {
        0 => Expected::Range(start..start + len),
        1 => Expected::Document,
        2 => Expected::Object,
        _ => Expected::Nothing,
    };
    let status = 100 + input.short() % 500;
    let fields = input.text()?.lines().filter_map(|line| line.split_once(": "));
    let fields = fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let fetched = Fetched { status, fields, body: Bytes::copy_from_slice(input.rest()) };
    let failure = match response::check(fetched, &expected) {
        Ok(accepted) => {
            assert!(status < 300);
            assert!(
                !matches!(expected, Expected::Range(_)) || accepted.headers().contains_key("content-range")
            );
            return Some(());
        }
        Err(Rejected::Unexpected(failure)) => failure,
        Err(Rejected::Error(fetched)) => {
            let refusal = Refusal::new(&fetched, Dialect::S3, &["secret".to_owned()]);
            refusal.failure(&Request::get("key", None), Some("us-east-1"), "the settings")
        }
    };
    assert!(failure.cause.len() < 10_000 && !failure.cause.contains(char::is_control), "{failure:?}");
    None
}

fn keys(input: Input<'_>) -> Accepted {
    let body = input.rest();
    let keys = Keys::of_json(body).or_else(|| Keys::of_xml(body))?;
    assert!(!keys.id.is_empty() && !keys.secret.is_empty());
    Some(())
}

/// The section of another profile changes nothing, and no property replaces a variable.
fn profile(mut input: Input<'_>) -> Accepted {
    let variable = input.pick(&["AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"]);
    let text = input.rest();
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    // The default has no home directory, so this is the only file that is read.
    let mut environment = Environment::default();
    environment.variables.insert(variable.to_owned(), file.path().display().to_string());
    environment.variables.insert("AWS_DEFAULT_REGION".to_owned(), "given".to_owned());
    let read = |text: &[u8]| {
        std::fs::write(file.path(), text).expect("the file can be written");
        let profile = ProfileFiles::of(&environment).read().expect("the file can be read");
        (profile.keys().ok(), profile.complete(&environment).variables)
    };
    let (keys, variables) = read(text);
    assert_eq!(variables["AWS_DEFAULT_REGION"], "given");
    let longer = read(&[text, b"\n[other]\naws_access_key_id = other\nca_bundle = other\n"].concat());
    assert!(longer.0 == keys && longer.1 == variables);
    keys.map(drop)
}

fn response_seeds() -> Vec<Vec<u8>> {
    vec![
        seed(&[2, 2, 0, 0, 106], &[b"content-range: bytes 2-4/9"], b"abc"),
        seed(&[0, 0, 1, 0, 100], &[b""], LISTING.as_bytes()),
        seed(&[0, 0, 2, 0, 100], &[b"content-length: 3"], b"abc"),
        seed(&[0, 0, 3, 0, 100], &[b"etag: \"a\""], b""),
        seed(&[0, 0, 2, 0, 201], &[b"x-amz-request-id: 1\nx-amz-bucket-region: eu-west-2"], ERROR.as_bytes()),
    ]
}

fn profile_seeds() -> Vec<Vec<u8>> {
    let config = "\u{feff}[profile default] # a\naws_access_key_id=id\naws_secret_access_key = secret ; b\n\
        s3 =\n  region = inner\nservices = own\n[services own]\ns3 =\n  endpoint_url = http://store.example.test\n";
    let credentials =
        "[default]\r\nAWS_ACCESS_KEY_ID = id\r\naws_secret_access_key = a#b\r\naws_session_token = t";
    vec![seed(&[0], &[], config.as_bytes()), seed(&[1], &[], credentials.as_bytes())]
}
