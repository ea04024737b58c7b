//! Assumed roles, with a scripted Security Token Service.

use klamm_config::store::AssumedRole;

use super::mock::{Mock, Step, ok, response};
use super::*;

fn assumed(id: &str) -> Step {
    let keys = format!("<AccessKeyId>{id}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>");
    let expiry = "<Expiration>2100-01-01T00:00:00Z</Expiration>";
    ok(&format!("<R><AssumeRoleResult><Credentials>{keys}{expiry}</Credentials></AssumeRoleResult></R>"))
}

/// The ids of the keys that have signed the requests.
fn signers(mock: &Mock) -> Vec<String> {
    let id = |field: String| field.split(['=', '/']).nth(1).expect("a credential").to_owned();
    mock.fields("authorization").into_iter().map(id).collect()
}

#[tokio::test]
async fn the_keys_of_the_role_sign_the_requests() {
    let denied = "<R><Error><Code>AccessDenied</Code><Message>the-token</Message></Error></R>";
    let sts = Mock::start(&[assumed("ROLE"), Step::Send(response(403, "", denied))]).await;
    let s3 = Mock::start(&[ok("")]).await;
    let role = AssumedRole {
        arn: "arn:r".into(),
        session_name: Some("s".into()),
        external_id: Some("e".into()),
        duration_seconds: None,
    };
    let settings = S3Settings { role: Some(role), ..settings(&s3.url) };
    let environment = environment(&[("AWS_ENDPOINT_URL_STS", &sts.url)]);
    let store = open(settings.clone(), environment.clone());
    for _ in 0..2 {
        get(&store, "k", None).await.expect("a response");
    }
    assert_eq!(signers(&sts), ["ID"]);
    assert_eq!(
        sts.seen()[0].body,
        "Action=AssumeRole&ExternalId=e&RoleArn=arn%3Ar&RoleSessionName=s&Version=2011-06-15"
    );
    assert_fault(get(&open(settings, environment), "k", None).await, StoreFaultKind::Refused, "trust policy");
    assert_eq!(signers(&s3), ["ROLE"; 2]);
}

#[tokio::test]
async fn profiles_assume_roles() {
    let config = "[profile own]\nrole_arn=a\nsource_profile=own\naws_access_key_id=OWN\naws_secret_access_key=s
        [profile chained]\nrole_arn=b\nsource_profile=own\n[profile variables]\nrole_arn=c\ncredential_source=Environment
        [profile x]\nrole_arn=x\nsource_profile=y\n[profile y]\nrole_arn=y\nsource_profile=x
        [profile mfa]\nrole_arn=m\nsource_profile=own\nmfa_serial=1";
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, config).expect("written");
    let sts = Mock::start(&[]).await;
    let s3 = Mock::start(&[ok("")]).await;
    let backend =
        Backend::S3(Box::new(S3Settings { credentials: CredentialSource::Profile, ..settings(&s3.url) }));
    let store = |profile| {
        let variables = [
            ("AWS_PROFILE", profile),
            ("AWS_CONFIG_FILE", file.path().to_str().expect("text")),
            ("AWS_ENDPOINT_URL_STS", &sts.url),
            ("AWS_ACCESS_KEY_ID", "VARIABLE"),
            ("AWS_SECRET_ACCESS_KEY", "s"),
        ];
        Store::new(&backend, environment(&variables))
    };
    for (profile, expected) in [("chained", &["OWN", "FIRST"][..]), ("variables", &["VARIABLE"])] {
        sts.follow(&[assumed("FIRST"), assumed("SECOND")]);
        get(&store(profile).expect(profile), "k", None).await.expect(profile);
        assert_eq!(signers(&sts), expected);
    }
    assert_eq!(signers(&s3), ["SECOND", "FIRST"]);
    assert_unusable(store("x"), "circular");
    assert_unusable(store("mfa"), "mfa_serial");
}
