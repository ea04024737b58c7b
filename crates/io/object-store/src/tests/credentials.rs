//! Every source of credentials, with files in temporary directories and services on loopback.

use std::fs;

use klamm_config::jvm::ConnectionOptions;
use tempfile::TempDir;

use super::mock::{Mock, Step, error, ok, response, status};
use super::*;
use StoreFaultKind::{Refused, Unavailable};

const FULL_URI: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

/// S3, and a directory for files.
struct Scene {
    s3: Mock,
    folder: TempDir,
}

impl Scene {
    async fn new() -> Scene {
        Scene { s3: Mock::start(&[ok("")]).await, folder: tempfile::tempdir().expect("a folder") }
    }

    /// Writes a file and returns its path.
    fn write(&self, name: &str, text: &str) -> String {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.with_file_name("")).and_then(|()| fs::write(&path, text)).expect("written");
        path.to_str().expect("text").to_owned()
    }

    fn open(&self, credentials: CredentialSource, environment: Environment) -> Result<Store, String> {
        let environment = Environment { home: Some(self.folder.path().to_owned()), ..environment };
        let backend = Backend::S3(Box::new(S3Settings { credentials, ..settings(&self.s3.url) }));
        Store::new(&backend, environment).map_err(|fault| fault.to_string())
    }

    fn chain(&self, variables: &[(&str, &str)]) -> Result<Store, String> {
        self.open(CredentialSource::Chain, environment(variables))
    }

    /// Sends a request, and returns the id of the key that has signed it.
    async fn key_id(&self, store: &Store) -> String {
        get(store, "k", None).await.expect("a response");
        self.s3.field("authorization").split(['=', '/']).nth(1).expect("a credential").to_owned()
    }

    /// Sends requests until a renewal in the background has had its effect.
    async fn until_key_id(&self, store: &Store, id: &str) {
        let renewed = async { while self.key_id(store).await != id {} };
        tokio::time::timeout(Duration::from_secs(30), renewed).await.expect("renewed");
    }
}

#[track_caller]
fn assert_refused(opened: Result<Store, String>, text: &str) {
    let fault = opened.err().expect(text);
    assert!(fault.contains(text), "{fault}");
}

/// Moves the runtime's clock forward.
pub(super) async fn skip(seconds: u64) {
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(seconds)).await;
    tokio::time::resume();
}

fn in_an_hour() -> String {
    klamm_time::DatePattern::constant("yyyy-MM-dd'T'HH:mm:ss'Z'").format((crate::time::now() + 3600) * 1000)
}

fn role(id: &str) -> Step {
    ok(&format!(
        r#"{{"AccessKeyId":"{id}","SecretAccessKey":"s","Token":"the-token","Expiration":"{}"}}"#,
        in_an_hour()
    ))
}

#[tokio::test]
async fn the_first_configured_source_is_used() {
    let scene = Scene::new().await;
    let variables = [
        ("AWS_ACCESS_KEY_ID", "ENV"),
        ("AWS_SECRET_ACCESS_KEY", "s"),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", "token"),
        ("AWS_ROLE_ARN", "role"),
        ("AWS_ENDPOINT_URL_STS", &scene.s3.url),
        (
            "AWS_SHARED_CREDENTIALS_FILE",
            &scene.write("keys", "[default]\naws_access_key_id=a\naws_secret_access_key=b"),
        ),
        (FULL_URI, &scene.s3.url),
        ("AWS_EC2_METADATA_SERVICE_ENDPOINT", &scene.s3.url),
    ];
    for (from, source) in
        [(0, "AWS_ACCESS_KEY_ID"), (2, "web identity"), (5, "profile"), (6, "container"), (7, "instance")]
    {
        assert!(scene.chain(&variables[from..]).expect(source).description().contains(source), "{source}");
    }
    assert_eq!(scene.s3.lines(), [""; 0], "opening a store sends nothing");
    let store = scene.chain(&[variables[0], variables[1], ("AWS_SESSION_TOKEN", "t")]).expect("complete");
    assert_eq!(
        (scene.key_id(&store).await, scene.s3.field("x-amz-security-token")),
        ("ENV".into(), "t".into())
    );
    assert_refused(scene.chain(&variables[1..]), "set both AWS_ACCESS_KEY_ID and");
    assert_refused(scene.chain(&variables[2..3]), "AWS_ROLE_ARN is not set");
    assert_refused(
        scene.chain(&[variables[7], ("AWS_EC2_METADATA_DISABLED", "TRUE")]),
        "DISABLED is true; set",
    );
    assert_refused(scene.chain(&[]), "no source is configured");
    assert_refused(
        scene.open(CredentialSource::Container, environment(&variables[..6])),
        "FULL_URI is not set",
    );
}

#[tokio::test]
async fn a_properties_file_is_read_again() {
    const SECRETS: &str = "aws.secret.access.key=s\naws.session.token=the-token";
    let scene = Scene::new().await;
    let write =
        |id: &str| scene.write("keys", &format!("{SECRETS}\nrsm.config.storage.aws.access.key.id={id}"));
    let source = CredentialSource::PropertiesFile(write("").into());
    assert_refused(scene.open(source.clone(), environment(&[])), "lacks aws.access.key.id");
    write("ONE");
    let store = scene.open(source, environment(&[])).expect("complete");
    assert_eq!(scene.key_id(&store).await, "ONE");
    write("TWO");
    scene.s3.follow(&[error(403, "InvalidAccessKeyId"), ok("")]);
    assert_eq!(scene.key_id(&store).await, "TWO", "after a refusal");
    write("THREE");
    skip(41).await;
    scene.until_key_id(&store, "THREE").await;
    write("");
    skip(41).await;
    scene.s3.follow(&[error(403, "AccessDenied"), ok("")]);
    assert_fault(get(&store, "k", None).await, Refused, "AccessDenied");
    assert_eq!(scene.key_id(&store).await, "THREE", "a half-written file changes nothing");
}

#[tokio::test]
async fn profiles_are_read_from_both_files() {
    let scene = Scene::new().await;
    let config = "[default]\nregion=eu-west-1 # Ireland\ns3 =\n  region = nested\n[other]\nregion=wrong\n\
                  [ profile\tother ] ; comment\nregion = eu-north-1\naws_access_key_id = OLD\n[profile sso]\nsso_session=a\n\
                  [profile role]\nrole_arn=a\n[profile process]\ncredential_process=a\n";
    scene.write(".aws/config", config);
    let keys = "\u{feff}[default]\r\n  AWS_ACCESS_KEY_ID\t=  FIRST \r\n   aws_secret_access_key=s\r\n\r\n# [other]\r\n\
                aws_session_token = a#b==\r\n[other]\r\naws_access_key_id=OTHER\r\naws_secret_access_key=s";
    scene.write(".aws/credentials", keys);
    for (profile, id, region, token) in
        [("", "FIRST", "/eu-west-1/", "a#b=="), ("other", "OTHER", "/eu-north-1/", "")]
    {
        assert_eq!(scene.key_id(&scene.chain(&[("AWS_PROFILE", profile)]).expect(id)).await, id);
        assert!(scene.s3.field("authorization").contains(region), "{region}");
        assert_eq!(scene.s3.field("x-amz-security-token"), token);
    }
    for (profile, text) in [
        ("sso", "has sso_session, which is not supported"),
        ("role", "has role_arn"),
        ("process", "has credential_process"),
        ("typo", "the profile typo is in no readable file"),
    ] {
        assert_refused(scene.chain(&[("AWS_PROFILE", profile)]), text);
    }
    scene.write("elsewhere", "[profile p]\naws_access_key_id=NAMED\naws_secret_access_key=s");
    let store = scene.chain(&[("AWS_PROFILE", "p"), ("AWS_CONFIG_FILE", "~/elsewhere")]).expect("complete");
    assert_eq!(scene.key_id(&store).await, "NAMED");
}

#[tokio::test]
async fn a_web_identity_is_exchanged_with_its_present_token() {
    let assumed = format!(
        "<AssumeRoleWithWebIdentityResponse xmlns=\"x\"><AssumeRoleWithWebIdentityResult><Credentials>\
         <AccessKeyId>WEB</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>\
         <Expiration>{}</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>",
        in_an_hour()
    );
    let (scene, sts) = (Scene::new().await, Mock::start(&[ok(&assumed)]).await);
    let variables = [
        ("AWS_WEB_IDENTITY_TOKEN_FILE", &*scene.write("token", "j.w+t\n")),
        ("AWS_ROLE_ARN", "arn:r/a"),
        ("AWS_ROLE_SESSION_NAME", "n"),
    ];
    let token_service = Some(format!("{}/{{region}}", sts.url));
    let store = scene.open(CredentialSource::Chain, Environment { token_service, ..environment(&variables) });
    let store = store.expect("complete");
    assert_eq!((scene.key_id(&store).await, sts.lines()), ("WEB".into(), vec!["POST /us-east-1".into()]));
    let form = "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Ar%2Fa&RoleSessionName=n\
                &Version=2011-06-15&WebIdentityToken=j.w%2Bt";
    assert_eq!(sts.seen()[0].body, form);
    scene.write("token", "the-token");
    let denied = "<ErrorResponse><Error><Code>AccessDenied</Code><Message>Not the-token</Message></Error></ErrorResponse>";
    sts.follow(&[Step::Send(response(403, "", denied))]);
    skip(3601).await;
    assert_fault(get(&store, "k", None).await, Refused, "status 403 AccessDenied: Not [hidden]");
    assert!(sts.seen()[0].body.ends_with(b"=the-token"));
}

#[tokio::test]
async fn a_container_sends_its_token_only_to_allowed_hosts() {
    let (scene, agent) = (Scene::new().await, Mock::start(&[role("POD")]).await);
    let relative = |path| {
        let variables = [("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", path), (FULL_URI, "unused")];
        let environment =
            Environment { container_service: Some(agent.url.clone()), ..environment(&variables) };
        scene.open(CredentialSource::Chain, environment)
    };
    assert_eq!(scene.key_id(&relative("/v2/a").expect("complete")).await, "POD");
    assert_eq!(
        (agent.lines(), scene.s3.field("x-amz-security-token")),
        (vec!["GET /v2/a".into()], "the-token".into())
    );
    assert_refused(relative("0/a"), "does not begin with a slash");
    let variables = [
        (FULL_URI, &*agent.url),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN", "of variable"),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", &scene.write("token", "of file\n")),
    ];
    for (count, token) in [(2, "of variable"), (3, "of file")] {
        scene.key_id(&scene.chain(&variables[..count]).expect("complete")).await;
        assert_eq!(agent.field("authorization"), token);
    }
    // These stores are not opened, so nothing is sent.
    for url in ["http://agent.invalid/", "http://127.0.0.1.invalid/"] {
        assert_refused(scene.chain(&[(FULL_URI, url)]), "the host must be loopback");
    }
}

#[tokio::test]
async fn the_instance_service_is_asked_with_a_token_and_never_through_a_proxy() {
    let (scene, service) =
        (Scene::new().await, Mock::start(&[ok("session"), ok("broker\n"), role("EC2")]).await);
    let port = scene.s3.url.rsplit(':').next().expect("a port");
    let options = format!("-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort={port} -Dhttp.nonProxyHosts=");
    let java_options = ConnectionOptions::of(&[("KAFKA_OPTS".to_owned(), options)].into());
    let environment =
        Environment { instance_service: Some(service.url.clone()), java_options, ..environment(&[]) };
    assert_eq!(
        scene.key_id(&scene.open(CredentialSource::Chain, environment.clone()).expect("valid")).await,
        "EC2"
    );
    assert_eq!(scene.s3.lines(), [format!("GET {}/bucket/k", scene.s3.url)], "the proxy gets only this");
    let roles = "GET /latest/meta-data/iam/security-credentials/";
    assert_eq!(service.lines(), ["PUT /latest/api/token", roles, &format!("{roles}broker")]);
    assert_eq!(service.seen()[0].head.field("x-aws-ec2-metadata-token-ttl-seconds"), "300");
    assert_eq!(service.field("x-aws-ec2-metadata-token"), "session");
    service.follow(&[ok("session"), status(404)]);
    let store = scene.open(CredentialSource::Instance, environment).expect("valid");
    assert_fault(get(&store, "k", None).await, Refused, "give the instance a role");
}

#[tokio::test]
async fn keys_are_renewed_early_by_one_request_and_kept_while_that_fails() {
    let (scene, agent) = (Scene::new().await, Mock::start(&[role("ONE"), status(500), role("TWO")]).await);
    let store = scene.chain(&[(FULL_URI, &agent.url)]).expect("complete");
    let ids = tokio::join!(scene.key_id(&store), scene.key_id(&store), scene.key_id(&store));
    skip(3000).await;
    assert_eq!([ids.0, ids.1, ids.2, scene.key_id(&store).await], ["ONE"; 4]);
    assert_eq!(agent.seen().len(), 1);
    skip(310).await;
    while agent.seen().len() < 2 {
        assert_eq!(scene.key_id(&store).await, "ONE");
    }
    for _ in 0..10 {
        assert_eq!(scene.key_id(&store).await, "ONE");
    }
    assert_eq!(agent.seen().len(), 2, "a failed renewal is repeated only after a pause");
    skip(41).await;
    scene.until_key_id(&store, "TWO").await;
    assert_eq!(agent.seen().len(), 3);
}

#[tokio::test]
async fn a_refusal_renews_the_keys_once() {
    let (scene, agent) = (Scene::new().await, Mock::start(&[role("ONE"), role("TWO"), role("THREE")]).await);
    let store = scene.chain(&[(FULL_URI, &agent.url)]).expect("complete");
    scene.s3.follow(&[error(400, "ExpiredToken"), error(403, "AccessDenied")]);
    for requests in [2, 3] {
        assert_fault(delete(&store, "k", false).await, Refused, "the container's role need s3:DeleteObject");
        assert_eq!((scene.s3.seen().len(), agent.seen().len()), (requests, 2));
    }
}

#[test]
fn a_service_that_is_down_makes_the_store_unavailable() {
    with_patience(400, async |patience| {
        for (step, text) in [(Step::Hang, "no response within"), (ok("{}"), "has no valid credentials")] {
            let (scene, agent) = (Scene::new().await, Mock::start(&[step]).await);
            let environment = Environment { patience, ..environment(&[(FULL_URI, &agent.url)]) };
            let store = scene.open(CredentialSource::Container, environment).expect("complete");
            assert_fault(get(&store, "k", None).await, Unavailable, text);
        }
    });
}

#[tokio::test]
async fn the_profile_replaces_missing_variables() {
    let (scene, service) =
        (Scene::new().await, Mock::start(&[ok("session"), ok("broker"), role("EC2")]).await);
    let (s3, instance) = (&scene.s3.url, &service.url);
    let config = format!(
        "[services other]\ns3 =\n  endpoint_url = {s3}/wrong\n\
         [services own]\ns3 =\n  endpoint_url = {s3}/service\nsqs =\n  endpoint_url = {s3}/wrong\n\
         [default]\nservices = own\nendpoint_url = {s3}/wrong\nec2_metadata_service_endpoint = {instance}\n\
         [profile fips]\nuse_fips_endpoint = true\n"
    );
    let config = scene.write(".aws/config", &config);
    let open = |variable| {
        let backend = Backend::S3(Box::new(S3Settings { bucket: "b".to_owned(), ..S3Settings::default() }));
        Store::new(&backend, environment(&[("AWS_CONFIG_FILE", &config), variable]))
            .map_err(|fault| fault.to_string())
    };
    assert_eq!(scene.key_id(&open(("", "")).expect("complete")).await, "EC2");
    assert_eq!(scene.s3.lines(), ["GET /service/b/k"]);
    let of_variable = format!("{s3}/variable");
    assert!(
        open(("AWS_ENDPOINT_URL", &of_variable)).expect("complete").description().contains("/variable/b")
    );
    assert_refused(open(("AWS_PROFILE", "fips")), "AWS_USE_FIPS_ENDPOINT");
}

#[tokio::test]
async fn the_token_service_is_that_of_the_process_and_not_that_of_the_bucket() {
    let (scene, sts) = (Scene::new().await, Mock::start(&[status(403)]).await);
    let token = scene.write("token", "t");
    let variables = [("AWS_WEB_IDENTITY_TOKEN_FILE", &*token), ("AWS_ROLE_ARN", "r"), ("AWS_REGION", "near")];
    let (region, credentials) = (Some("far".to_owned()), CredentialSource::Chain);
    let token_service = Some(format!("{}/{{region}}", sts.url));
    let store = open(
        S3Settings { region, credentials, ..settings(&scene.s3.url) },
        Environment { token_service, ..environment(&variables) },
    );
    assert_fault(get(&store, "k", None).await, Refused, "status 403");
    assert_eq!(sts.lines(), ["POST /near"]);
}

#[tokio::test]
async fn no_message_has_the_path_of_a_container() {
    let (scene, agent) = (Scene::new().await, Mock::start(&[status(400)]).await);
    let store = scene.chain(&[(FULL_URI, &format!("{}/v2/the-secret", agent.url))]).expect("complete");
    assert_fault(get(&store, "k", None).await, Refused, &format!("{} has responded", agent.url));
}
