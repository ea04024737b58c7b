//! What pages of other sites may do through a user's browser, and the fields that the settings add to all responses.

use klamm_connect_api::Settings;
use klamm_http::{Head, Method, Response, is_cross_site_change};

use crate::settings::{ALLOWED_METHODS, ALLOWED_ORIGINS, RESPONSE_FIELDS};

/// Fields that the server writes itself.
const RESERVED: [&str; 4] = ["content-type", "content-length", "transfer-encoding", "connection"];

pub struct BrowserRules {
    origins: Vec<String>,
    methods: Vec<String>,
    fields: Vec<(&'static str, String)>,
}

impl BrowserRules {
    /// # Errors
    /// The message about an invalid or unsupported setting.
    pub fn new(settings: &Settings) -> Result<BrowserRules, String> {
        let origins: Vec<String> = settings.list(&ALLOWED_ORIGINS).into_iter().map(str::to_owned).collect();
        if origins.iter().any(|origin| origin != "*" && origin.contains(['*', '\\'])) {
            return Err(format!(
                "{} supports only * and whole origins, such as https://example.com",
                ALLOWED_ORIGINS.name
            ));
        }
        let methods = Some(settings.list(&ALLOWED_METHODS)).filter(|methods| !methods.is_empty());
        let methods = methods
            .unwrap_or_else(|| vec!["GET", "POST", "HEAD"])
            .into_iter()
            .map(str::to_ascii_uppercase)
            .collect();
        Ok(BrowserRules { origins, methods, fields: fields(settings.text(&RESPONSE_FIELDS))? })
    }

    /// Whether a page of another site asks for a change that the settings do not allow.
    pub fn refuses(&self, head: &Head) -> bool {
        let may_use_method =
            head.method == Method::Options || self.methods.iter().any(|method| method == head.method.name());
        is_cross_site_change(head) && !(self.allowed_origin(head).is_some() && may_use_method)
    }

    pub fn add_fields(&self, head: &Head, response: &mut Response) {
        response.fields.extend(self.fields.iter().cloned());
        let Some(origin) = self.allowed_origin(head) else { return };
        response
            .fields
            .extend([("access-control-allow-origin", origin.to_owned()), ("vary", "origin".to_owned())]);
        // With `*`, every site could use the login that a browser remembers.
        response
            .fields
            .extend((origin != "*").then(|| ("access-control-allow-credentials", "true".to_owned())));
        if head.method == Method::Options {
            response.fields.push(("access-control-allow-methods", self.methods.join(",")));
            response.fields.push((
                "access-control-allow-headers",
                "X-Requested-With,Content-Type,Accept,Origin,Authorization".to_owned(),
            ));
        }
    }

    fn allowed_origin(&self, head: &Head) -> Option<&str> {
        let origin = Some(head.field("origin")).filter(|origin| !origin.is_empty())?;
        self.origins.iter().map(String::as_str).find(|allowed| *allowed == "*" || *allowed == origin)
    }
}

/// Reads rules such as `add X-Frame-Options: DENY, "set Cache-Control: no-cache, no-store"`.
fn fields(rules: &str) -> Result<Vec<(&'static str, String)>, String> {
    let mut is_quoted = false;
    let rules = rules.split(|next| {
        is_quoted ^= next == '"';
        next == ',' && !is_quoted
    });
    let mut fields: Vec<(&'static str, String)> = Vec::new();
    for rule in rules.map(|rule| rule.trim().trim_matches('"').trim()).filter(|rule| !rule.is_empty()) {
        let invalid = || {
            format!(
                "{}: Klamm supports only `add NAME: VALUE` and `set NAME: VALUE` for further fields, not `{rule}`",
                RESPONSE_FIELDS.name
            )
        };
        let (action, field) = rule.split_once(char::is_whitespace).ok_or_else(invalid)?;
        let (name, value) = field
            .split_once(':')
            .map(|(name, value)| (name.trim().to_ascii_lowercase(), value.trim()))
            .ok_or_else(invalid)?;
        let is_name = klamm_http::is_field_name(&name) && !RESERVED.contains(&name.as_str());
        match action.to_ascii_lowercase().as_str() {
            "set" if is_name => fields.retain(|(other, _)| *other != name),
            "add" if is_name => {}
            _ => return Err(invalid()),
        }
        // Once for each start of a worker.
        fields.push((name.leak(), value.to_owned()));
    }
    Ok(fields)
}

#[cfg(test)]
mod tests {
    use klamm_http::Status;

    use super::*;
    use crate::settings::TABLE;

    fn head(method: Method, origin: &str) -> Head {
        Head::new(method, "/").with_field("host", "worker").with_field("origin", origin)
    }

    #[test]
    fn only_the_allowed_sites_and_methods_change_something() {
        let rules = |pairs| BrowserRules::new(&Settings::of(TABLE, pairs).unwrap()).unwrap();
        let (default, open) = (rules(&[]), rules(&[("access.control.allow.origin", "http://ui")]));
        let heads = [
            (Method::Post, "http://worker"),
            (Method::Post, "http://ui"),
            (Method::Delete, "http://ui"),
            (Method::Post, "http://other"),
        ];
        assert_eq!(
            heads.map(|(method, origin)| default.refuses(&head(method, origin))),
            [false, true, true, true]
        );
        assert_eq!(
            heads.map(|(method, origin)| open.refuses(&head(method, origin))),
            [false, false, true, true]
        );
        let mut response = Response::text(Status::Ok, "");
        open.add_fields(&head(Method::Get, "http://other"), &mut response);
        assert_eq!(response.fields, []);
        open.add_fields(&head(Method::Options, "http://ui"), &mut response);
        assert!(response.fields.contains(&("access-control-allow-methods", "GET,POST,HEAD".to_owned())));
    }

    #[test]
    fn further_fields_may_contain_commas_in_quotes() {
        let read = fields(r#"add A: 1, "add Cache-Control: no-cache, no-store", SET a:2"#).unwrap();
        assert_eq!(read, [("cache-control", "no-cache, no-store".to_owned()), ("a", "2".to_owned())]);
        for rule in ["addDate Expires: 1", "add A", "set Content-Length: 1", "add A B: 1"] {
            assert!(fields(rule).is_err(), "{rule}");
        }
    }
}
