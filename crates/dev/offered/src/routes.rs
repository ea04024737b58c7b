//! Finds the routes of a service whose router is a `match`, and so has no table.
//!
//! The router's source file suggests paths, and the running service decides which of them exist, with which methods.
//! A wrong suggestion is therefore harmless. In a path, `*` stands for a parameter.

use std::collections::BTreeSet;

use proc_macro2::{Delimiter, Group, TokenTree};

use crate::http::{self, Response};
use crate::{Entries, List, in_repository, read, source};

const METHODS: [&str; 5] = ["GET", "POST", "PUT", "PATCH", "DELETE"];
/// The value of each parameter. It is a valid name and a valid number, and no test creates a node or a connector with it.
const PARAMETER: &str = "7";

/// A running service.
pub struct Service<'a> {
    /// The URL without a final slash.
    pub url: &'a str,
    /// The router's source file.
    pub router: &'a str,
    /// Whether a response says that there is no such path. A missing resource often has the same status.
    pub is_unknown_path: fn(&Response) -> bool,
}

impl Service<'_> {
    /// Compares the service's routes with the list of this name.
    #[track_caller]
    pub fn check(&self, list: &str) {
        List::read(list).check_or(&self.routes(), |route| self.has(route));
    }

    /// The routes, such as `GET /subjects/*`.
    pub fn routes(&self) -> Entries {
        let mut routes = Vec::new();
        for path in suggested_paths(self.router) {
            let methods = METHODS.into_iter().filter(|method| self.has(&format!("{method} {path}")));
            routes.extend(methods.map(|method| (method, path.clone())));
        }
        // `/subjects/*` also answers `/subjects/config`, which is no route of its own.
        let is_covered = |path: &str| routes.iter().any(|(_, other)| other != path && covers(other, path));
        let own = routes.iter().filter(|(_, path)| !is_covered(path));
        own.map(|(method, path)| format!("{method} {path}")).collect()
    }

    pub fn has(&self, route: &str) -> bool {
        let (method, path) = route.split_once(' ').expect("a method and a path");
        let response = http::send(method, &format!("{}{}", self.url, path.replace('*', PARAMETER)), "");
        response.status != 405 && !(self.is_unknown_path)(&response)
    }
}

fn covers(pattern: &str, path: &str) -> bool {
    let mut pairs = pattern.split('/').zip(path.split('/'));
    pattern.split('/').count() == path.split('/').count()
        && pairs.all(|(wanted, segment)| wanted == "*" || wanted == segment)
}

/// The paths in strings such as `"/metrics"`, and in patterns such as `["subjects", subject, "versions"]`.
fn suggested_paths(router: &str) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    for token in source::tokens(&read(&in_repository(router))) {
        match &token {
            TokenTree::Group(group) if group.delimiter() == Delimiter::Bracket => {
                paths.extend(paths_of_pattern(group));
            }
            _ => paths.extend(source::string(&token).filter(|text| text.starts_with('/'))),
        }
    }
    // A pattern that ends with `rest @ ..` passes the rest to another one.
    let (open, mut complete): (BTreeSet<_>, BTreeSet<_>) =
        paths.into_iter().partition(|it| it.ends_with("/.."));
    for rest in complete.clone() {
        complete.extend(open.iter().map(|start| start.replace("/..", &rest)));
    }
    let is_path =
        |path: &String| path.chars().all(|each| each.is_ascii_alphanumeric() || "/*._-".contains(each));
    let paths = complete.into_iter().filter(is_path).filter(|path| !path.contains("//"));
    paths.map(|path| format!("/{}", path.trim_matches('/'))).collect()
}

/// There are several paths if a segment has alternatives, as in `[kind @ ("config" | "mode")]`.
fn paths_of_pattern(pattern: &Group) -> Vec<String> {
    let text = pattern.stream().to_string();
    let mut paths = vec![String::new()];
    for element in text.split(',').map(str::trim).filter(|element| !element.is_empty()) {
        let mut segments: Vec<&str> = element.split('"').skip(1).step_by(2).collect();
        if segments.is_empty() {
            segments.push(if element.ends_with("..") { ".." } else { "*" });
        }
        let longer = paths.iter().flat_map(|path| segments.iter().map(move |next| format!("{path}/{next}")));
        paths = longer.collect();
    }
    paths
}
