//! Outside tests, no statement combines independent steps through a tuple, as `let (a, b) = (x, y);` does.
//!
//! The form is allowed if a later value uses an earlier target, as in a swap, because separate statements would then have
//! another result.

use crate::Findings;
use crate::modules::Module;
use crate::source::{Scope, Source, line, macros};
use syn::visit::{self, Visit};
use syn::{Expr, ExprAssign, LitStr, Local, Macro, Member, Pat};

/// A variable and the fields that follow it, such as `self.log.end`.
type Place = Vec<String>;

pub fn check(modules: &[Module]) -> Findings {
    let mut findings = Findings::new();
    for module in modules.iter().filter(|module| !module.test) {
        for line in offending_lines(&module.source) {
            findings.push(format!("{}:{line}: give each step its own statement", module.file.display()));
        }
    }
    findings
}

fn offending_lines(source: &Source) -> Vec<usize> {
    let nodes = source.nodes(Scope::Shipped);
    let mut lines = Vec::new();
    for local in &nodes.locals {
        if let Some(init) = local.init.as_ref().filter(|init| init.diverge.is_none())
            && bindings(local).is_some_and(|targets| are_independent(&targets, &init.expr))
        {
            lines.push(line(local.let_token.span));
        }
    }
    for expression in &nodes.expressions {
        if let Expr::Assign(assignment) = expression
            && assigned(assignment).is_some_and(|targets| are_independent(&targets, &assignment.right))
        {
            lines.push(line(assignment.eq_token.span));
        }
    }
    lines.sort_unstable();
    lines
}

/// The variables of a `let` whose pattern is a tuple of plain bindings.
fn bindings(local: &Local) -> Option<Vec<Place>> {
    let pattern = if let Pat::Type(typed) = &local.pat { &typed.pat } else { &local.pat };
    let Pat::Tuple(tuple) = pattern else { return None };
    let targets = tuple.elems.iter().map(|element| match element {
        Pat::Ident(binding) if binding.subpat.is_none() => Some(vec![binding.ident.to_string()]),
        _ => None,
    });
    targets.collect()
}

/// The targets of an assignment to a tuple of places. An element such as `list[at]` counts as the whole list.
fn assigned(assignment: &ExprAssign) -> Option<Vec<Place>> {
    let Expr::Tuple(tuple) = &*assignment.left else { return None };
    let targets = tuple.elems.iter().map(|element| match element {
        Expr::Path(_) | Expr::Field(_) | Expr::Index(_) | Expr::Unary(_) => used(element).into_iter().next(),
        _ => None,
    });
    targets.collect()
}

/// Whether the values are a tuple in which none uses an earlier target, a part of it, or something that contains it.
fn are_independent(targets: &[Place], values: &Expr) -> bool {
    let Expr::Tuple(values) = values else { return false };
    let overlap = |one: &Place, other: &Place| one.starts_with(other) || other.starts_with(one);
    let uses_earlier_target = |(index, value)| {
        used(value).iter().any(|place| targets.iter().take(index).any(|target| overlap(place, target)))
    };
    targets.len() > 1 && !values.elems.iter().enumerate().any(uses_earlier_target)
}

/// The places that an expression names, from left to right.
fn used(expression: &Expr) -> Vec<Place> {
    let mut places = Places(Vec::new());
    places.visit_expr(expression);
    places.0
}

struct Places(Vec<Place>);

impl Visit<'_> for Places {
    fn visit_expr(&mut self, expression: &Expr) {
        match place(expression) {
            Some(place) => self.0.push(place),
            None => visit::visit_expr(self, expression),
        }
    }

    fn visit_macro(&mut self, call: &Macro) {
        for (_, statement) in macros::statements(call.tokens.clone()) {
            self.visit_stmt(&statement);
        }
    }

    /// A format string names variables as `{name}` or `{name:>5}`.
    fn visit_lit_str(&mut self, literal: &LitStr) {
        let text = literal.value();
        let placeholders = text.split('{').skip(1).filter_map(|rest| rest.split_once(['}', ':']));
        self.0.extend(placeholders.map(|(name, _)| vec![name.to_owned()]));
    }
}

fn place(expression: &Expr) -> Option<Place> {
    match expression {
        Expr::Path(variable) => Some(vec![variable.path.get_ident()?.to_string()]),
        Expr::Field(access) => {
            let mut place = place(&access.base)?;
            place.push(match &access.member {
                Member::Named(name) => name.to_string(),
                Member::Unnamed(position) => position.index.to_string(),
            });
            Some(place)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines_of(body: &str) -> Vec<usize> {
        offending_lines(&Source::parse(&format!("fn f() {{\n{body}\n}}")).unwrap())
    }

    #[test]
    fn independent_steps_are_found() {
        for body in [
            "let (a, b) = (x, y);",
            "let (mut a, b, c): (u8, u8, u8) = (a + 1, x.a, y.b());",
            "let (a, b) = (b, 0);",
            "let (a, b) = (x, m! { static X: T; });",
            "(a, b) = (x, y);",
            "(self.a, *b, c[0]) = (x, self.b, y);",
            "match x { _ => (a, b) = (1, 2) }",
            "select! { x = y => { let (a, b) = (x, y); } }",
        ] {
            assert_eq!(lines_of(body), [2], "{body}");
        }
    }

    #[test]
    fn dependent_steps_other_patterns_and_tests_are_allowed() {
        for body in [
            "(a, b) = (b, a);",
            "let (a, b) = (x, f(&a.c));",
            "let (a, b) = (x, vec![a]);",
            "let (a, b) = (x, format!(\"{a:>5}\"));",
            "(self.a, self.b) = (x, self.a.len());",
            "(self.a, self.b) = (x, self.size());",
            "(c[0], c[1]) = (c[1], c[0]);",
            "let (a, b) = pair;",
            "let (Some(a), b) = (x, y) else { return };",
            "let (None, b) = (x, y) else { return };",
            "let ((a, b), c) = (x, y);",
            "if let (a, b) = (x, y) {}",
            "#[cfg(test)] fn g() { let (a, b) = (x, y); }",
        ] {
            assert_eq!(lines_of(body), [0; 0], "{body}");
        }
    }
}
