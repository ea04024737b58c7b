//! Explains a login that is common at sources, and that a link cannot use.

use klamm_config::Properties;

use crate::{Fault, Result};

const IAM_MECHANISM: &str = "AWS_MSK_IAM";
/// The package of Amazon's classes, which can also log in with OAUTHBEARER.
const IAM_PACKAGE: &str = "software.amazon.msk.auth.iam.";

/// # Errors
/// The properties of a client ask for the IAM login of Amazon MSK.
pub fn check_login(client: &Properties) -> Result<()> {
    let value = |name: &str| client.get(name).map(|it| it.trim().to_ascii_uppercase()).unwrap_or_default();
    let names_class = client.iter().any(|(name, it)| name.starts_with("sasl.") && it.contains(IAM_PACKAGE));
    if value("security.protocol").starts_with("SASL")
        && (value("sasl.mechanism") == IAM_MECHANISM || names_class)
    {
        let cause = format!("the IAM login of Amazon MSK ({IAM_MECHANISM}) is not supported");
        return Err(Fault::invalid(cause).with_remedy(
            "MSK can offer other logins next to it. Turn on SASL/SCRAM and use sasl.mechanism=SCRAM-SHA-512, or turn on \
             client certificates and use security.protocol=SSL. Each login has its own port, so change --from too.",
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_the_iam_login_are_refused() {
        let is_refused = |protocol: &str, name: &str, value: &str| {
            let pairs = [("security.protocol", protocol), (name, value)];
            check_login(&pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).into()).is_err()
        };
        let handler = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler";
        assert!(is_refused("SASL_SSL", "sasl.mechanism", "AWS_MSK_IAM "));
        assert!(is_refused("sasl_ssl", "sasl.login.callback.handler.class", handler));
        assert!(!is_refused("SASL_SSL", "sasl.mechanism", "SCRAM-SHA-512"));
        assert!(!is_refused("SSL", "sasl.mechanism", "AWS_MSK_IAM"));
    }
}
