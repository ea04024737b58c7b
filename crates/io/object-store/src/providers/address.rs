//! The URL and the region of a bucket of S3, and the checks of all providers' addresses.

use std::net::IpAddr;

use klamm_config::store::S3Settings;
use klamm_http::client::Url;

use crate::environment::Environment;
use crate::fault::SetupFault;
use crate::library::canonical;
use crate::text::is_name;

/// The region if none is configured. Most other services than Amazon's expect it.
const DEFAULT_REGION: &str = "us-east-1";

pub struct Address {
    pub region: String,
    /// The bucket's URL, without a slash at the end.
    pub base: String,
}

impl Address {
    pub fn new(settings: &S3Settings, environment: &Environment) -> Result<Address, SetupFault> {
        let bucket = settings.bucket.clone();
        let region = environment.region(settings.region.as_deref(), DEFAULT_REGION)?;
        check_name("the bucket's name", &bucket)?;
        let named = settings.endpoint.as_deref().or(environment.endpoint("AWS_ENDPOINT_URL_S3"));
        let endpoint = match named {
            Some(url) => url.to_owned(),
            None => environment.default_url(
                environment.s3_service.as_deref(),
                &region,
                "name the endpoint of S3",
            )?,
        };
        let url = parse_endpoint("the endpoint of S3", &endpoint)?;
        let wants_path = settings.is_path_style.unwrap_or(named.is_some() || bucket.contains('.'));
        let endpoint = canonical(&url);
        let base = match wants_path || !can_be_in_host(&bucket, &url) {
            true => format!("{endpoint}/{bucket}"),
            false => endpoint.replacen("://", &format!("://{bucket}."), 1),
        };
        Ok(Address { region, base })
    }
}

/// Checks a name that becomes a part of a URL.
pub fn check_name(what: &str, name: &str) -> Result<(), SetupFault> {
    if !is_name(name, "-._") || name.starts_with('.') {
        let cause =
            "it must consist of letters, digits, `-`, `.` and `_`, without a scheme and without a path";
        return Err(SetupFault::invalid(what, cause));
    }
    Ok(())
}

pub fn parse_endpoint(what: &str, endpoint: &str) -> Result<Url, SetupFault> {
    let url = Url::parse(endpoint).map_err(|fault| SetupFault::invalid(what, fault))?;
    if url.target().contains('?') {
        return Err(SetupFault::invalid(what, "it has a query"));
    }
    Ok(url)
}

/// Otherwise Amazon's SDKs use the path, whatever their setting is. A wildcard in a certificate covers no dots.
fn can_be_in_host(bucket: &str, endpoint: &Url) -> bool {
    let is_allowed =
        |char| matches!(char, 'a'..='z' | '0'..='9' | '-') || char == '.' && !endpoint.is_https();
    bucket.chars().all(is_allowed) && endpoint.host().parse::<IpAddr>().is_err()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::environment;

    /// No request is sent to it.
    fn address(settings: S3Settings, variables: &[(&str, &str)]) -> Result<Address, SetupFault> {
        let s3_service = Some("https://s3.{region}.{domain}.invalid".to_owned());
        let environment = Environment { s3_service, ..environment(variables) };
        Address::new(&settings, &environment)
    }

    fn settings(bucket: &str, endpoint: Option<&str>, is_path_style: Option<bool>) -> S3Settings {
        let (bucket, endpoint) = (bucket.to_owned(), endpoint.map(str::to_owned));
        S3Settings { bucket, endpoint, is_path_style, ..S3Settings::default() }
    }

    #[test]
    fn the_bucket_is_in_the_host_or_in_the_path() {
        for (bucket, endpoint, is_path_style, base) in [
            ("b", None, None, "https://b.s3.us-east-1.amazonaws.com.invalid"),
            ("b", None, Some(true), "https://s3.us-east-1.amazonaws.com.invalid/b"),
            ("a.b", None, None, "https://s3.us-east-1.amazonaws.com.invalid/a.b"),
            ("a.b", None, Some(false), "https://s3.us-east-1.amazonaws.com.invalid/a.b"),
            ("Old_b", None, None, "https://s3.us-east-1.amazonaws.com.invalid/Old_b"),
            ("b", Some("http://m.invalid:9000/"), None, "http://m.invalid:9000/b"),
            ("b", Some("http://m.invalid/s3"), Some(false), "http://b.m.invalid/s3"),
            ("b", Some("http://[::1]:9000"), Some(false), "http://[::1]:9000/b"),
            ("b", Some("https://M.invalid:443/"), None, "https://m.invalid/b"),
            ("b", Some("http://m.invalid:443"), None, "http://m.invalid:443/b"),
        ] {
            assert_eq!(address(settings(bucket, endpoint, is_path_style), &[]).expect(base).base, base);
        }
    }

    #[test]
    fn settings_come_before_variables() {
        let base = |settings, variables: &[_]| address(settings, variables).expect("valid").base;
        let (plain, regions) =
            (settings("b", None, None), [("AWS_DEFAULT_REGION", "d"), ("AWS_REGION", "cn-1")]);
        assert_eq!(base(plain.clone(), &regions[..1]), "https://b.s3.d.amazonaws.com.invalid");
        assert_eq!(base(plain.clone(), &regions), "https://b.s3.cn-1.amazonaws.com.cn.invalid");
        let own = S3Settings { region: Some("own".to_owned()), ..plain.clone() };
        assert_eq!(base(own, &regions), "https://b.s3.own.amazonaws.com.invalid");
        let urls = [("AWS_ENDPOINT_URL", "http://all.invalid"), ("AWS_ENDPOINT_URL_S3", "http://s3.invalid")];
        assert_eq!(base(plain.clone(), &urls[..1]), "http://all.invalid/b");
        assert_eq!(base(plain, &urls), "http://s3.invalid/b");
        assert_eq!(base(settings("b", Some("http://own.invalid"), None), &urls), "http://own.invalid/b");
    }

    #[test]
    fn regions_have_the_domain_of_their_partition() {
        for (region, host) in [
            ("us-gov-west-1", "us-gov-west-1.amazonaws.com"),
            ("us-iso-east-1", "us-iso-east-1.c2s.ic.gov"),
            ("us-isob-east-1", "us-isob-east-1.sc2s.sgov.gov"),
            ("aws-global", "us-east-1.amazonaws.com"),
        ] {
            let address = address(settings("b", None, None), &[("AWS_REGION", region)]).expect(region);
            assert_eq!(address.base, format!("https://b.s3.{host}.invalid"));
        }
    }

    #[test]
    fn invalid_values_are_named() {
        for (settings, variable, named) in [
            (settings("s3://b", None, None), ("", ""), "the bucket's name"),
            (settings("..", None, None), ("", ""), "the bucket's name"),
            (settings("b", Some("minio:9000"), None), ("", ""), "does not begin with http://"),
            (settings("b", Some("http://m.invalid?a"), None), ("", ""), "it has a query"),
            (settings("b", None, None), ("AWS_REGION", "a.b/"), "the region"),
            (settings("b", None, None), ("AWS_USE_FIPS_ENDPOINT", "True"), "AWS_USE_FIPS_ENDPOINT"),
        ] {
            let fault = address(settings, &[variable]).err().expect(named).to_string();
            assert!(fault.contains(named), "{fault}");
        }
    }
}
