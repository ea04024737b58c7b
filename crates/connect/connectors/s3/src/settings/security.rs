//! The settings for roles, encryption and a proxy.

use klamm_connect_api::Setting;
use klamm_connect_api::settings::Kind;

pub const ASSUME_ROLE: &str = "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider";
pub const PROVIDER: Setting = Setting::new("s3.credentials.provider.class", Kind::Class)
    .supports(&[
        "com.amazonaws.auth.DefaultAWSCredentialsProviderChain",
        "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider",
        "com.amazonaws.auth.EnvironmentVariableCredentialsProvider",
        "com.amazonaws.auth.WebIdentityTokenCredentialsProvider",
        "com.amazonaws.auth.profile.ProfileCredentialsProvider",
        "com.amazonaws.auth.ContainerCredentialsProvider",
        "com.amazonaws.auth.InstanceProfileCredentialsProvider",
        "software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider",
        "software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider",
        "software.amazon.awssdk.auth.credentials.ProfileCredentialsProvider",
        "software.amazon.awssdk.auth.credentials.ContainerCredentialsProvider",
        "software.amazon.awssdk.auth.credentials.InstanceProfileCredentialsProvider",
        ASSUME_ROLE,
    ])
    .doc("Where the credentials are from, or that they assume a role.");
pub const ROLE: Setting =
    Setting::string("s3.credentials.provider.sts.role.arn").doc("The role that is assumed.");
pub const SESSION_NAME: Setting =
    Setting::string("s3.credentials.provider.sts.role.session.name").doc("The name of the role's sessions.");
pub const EXTERNAL_ID: Setting = Setting::string("s3.credentials.provider.sts.role.external.id")
    .doc("The external id that the role's trust policy requires.");
pub const ENCRYPTION: Setting = Setting::string("s3.ssea.name")
    .default("")
    .supports(&["", "AES256", "aws:kms", "aws:kms:dsse"])
    .doc("How S3 encrypts the objects. Without it, the bucket's default applies.");
pub const KMS_KEY: Setting =
    Setting::string("s3.sse.kms.key.id").doc("The KMS key that encrypts the objects.");
pub const PROXY_URL: Setting =
    Setting::string("s3.proxy.url").doc("The URL of an HTTP proxy for S3 and STS.");
pub const PROXY_USER: Setting = Setting::string("s3.proxy.user").doc("The user for the proxy.");
pub const PROXY_PASSWORD: Setting = Setting::password("s3.proxy.password").doc("The password for the proxy.");
