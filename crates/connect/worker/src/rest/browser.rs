//! What pages of other sites may do through a user's browser, and the fields that the settings add to all
//! responses.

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
        let mut methods = settings.list(&ALLOWED_METHODS);
        if methods.is_empty() {
            methods = vec!["GET", "POST", "HEAD"];
        }
        let methods = methods.into_iter().map(str::to_ascii_uppercase).collect();
        Ok(BrowserRules { origins, methods, fields: fields(settings.text(&RESPONSE_FIELDS))? })
    }

    /// Whether a page of another site asks for a change that the settings do not allow.
    pub fn refuses(&self, head: &Head) -> bool {
        let may_use_method =
            head.method == Method::Options || self.methods.iter().any(|method| method == head.method.name());
        let is_allowed = self.allowed_origin(head).is_some() && may_use_method;
        is_cross_site_change(head) && !is_allowed
    }

    /// Adds the configured header fields, and those of CORS if the request's origin is allowed.
    pub fn add_fields(&self, head: &Head, response: &mut Response) {
        response.fields.extend(self.fields.iter().cloned());
        let Some(origin) = self.allowed_origin(head) else { return };
        response.fields.push(("access-control-allow-origin", origin.to_owned()));
        response.fields.push(("vary", "origin".to_owned()));
        // With `*`, every site could use the login that a browser remembers.
        if origin != "*" {
            response.fields.push(("access-control-allow-credentials", "true".to_owned()));
        }
        if head.method == Method::Options {
            response.fields.push(("access-control-allow-methods", self.methods.join(",")));
            response.fields.push((
                "access-control-allow-headers",
                "X-Requested-With,Content-Type,Accept,Origin,Authorization".to_owned(),
            ));
        }
    }

    /// The entry of `access.control.allow.origin` that matches the request: its origin, or `*`.
    fn allowed_origin(&self, head: &Head) -> Option<&str> {
        let origin = head.field("origin");
        if origin.is_empty() {
            return None;
        }
        self.origins.iter().map(String::as_str).find(|allowed| *allowed == "*" || *allowed == origin)
    }
}

/// Reads rules such as `add X-Frame-Options: DENY, "set Cache-Control: no-cache, no-store"`.
fn fields(rules: &str) -> Result<Vec<(&'static str, String)>, String> {
    let mut is_quoted = false;
    let rules = rules.split(|next: char| {
        if next == '"' {
            is_quoted = !is_quoted;
        }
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
        let (name, value) = field.split_once(':').ok_or_else(invalid)?;
        let name = name.trim().to_ascii_lowercase();
        if !klamm_http::is_field_name(&name) || RESERVED.contains(&name.as_str()) {
            return Err(invalid());
        }
        match action.to_ascii_lowercase().as_str() {
            "set" => fields.retain(|(other, _)| *other != name),
            "add" => {}
            _ => return Err(invalid()),
        }
        // Responses need static names. The leak is small, because it happens only at the start of a worker.
        fields.push((name.leak(), value.trim().to_owned()));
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
