//! Rules for the reader's `$ref`, `allOf`, `anyOf`, `oneOf`, `not` and `if`.

use super::check::{Check, Verdict};
use super::written::Written;
use crate::json::node::{CONJUNCTIONS, DISJUNCTIONS, Id, Node, TypeSet};

impl<'a> Check<'a> {
    pub fn combinations(&mut self, node: &'a Node, written: &Written<'a>) -> Verdict {
        let unions = DISJUNCTIONS.into_iter().filter(|keyword| node.child(keyword).is_some());
        Ok(self.all(node.ids(&CONJUNCTIONS), |check, part| check.covers(part, written))?
            & self.all(unions, |check, keyword| check.union(keyword, node.entries(keyword), written))?
            & self.negation(node, written)?
            & self.condition(node, written)?)
    }

    /// Different types may be read by different branches.
    fn union(&mut self, keyword: &str, branches: &[(String, Id)], written: &Written<'a>) -> Verdict {
        let mut unread = TypeSet::NONE;
        for types in written.types.each() {
            if !self.any_branch(branches, &written.only(types))? {
                unread = unread | types;
                if !self.state.is_reporting() {
                    return Ok(false);
                }
            }
        }
        if unread != TypeSet::NONE {
            self.at(&[keyword], |check| check.explain(branches, &written.only(unread)))?;
        }
        Ok(unread == TypeSet::NONE)
    }

    /// Versions mostly keep the order of their branches, so the search continues where it ended.
    fn any_branch(&mut self, branches: &[(String, Id)], written: &Written<'a>) -> Verdict {
        let key = branches[0].1;
        let last = self.last_branches.get(&key).copied().unwrap_or(0);
        self.any((0..branches.len()).map(|offset| (last + offset) % branches.len()), |check, position| {
            let verdict = check.covers(branches[position].1, written)?;
            check.last_branches.extend(verdict.then_some((key, position)));
            Ok(verdict)
        })
    }

    /// If only one branch has the right type, its reasons name the property that has changed.
    fn explain(&mut self, branches: &[(String, Id)], written: &Written<'a>) -> Verdict {
        self.report("SUM_TYPE_NARROWED", || {
            let what = written
                .value
                .map_or(format!("all values of {}", written.types.described()), |(text, _)| text.into());
            format!("no alternative in the reader's schema accepts {what} in the writer's schema")
        });
        let graph = self.readers;
        let mut alike =
            branches.iter().filter(|(_, id)| graph.types(&graph.closure([*id])).meets(written.types));
        match (alike.next(), alike.next()) {
            (Some((position, branch)), None) => self.at(&[position], |check| check.covers(*branch, written)),
            _ => Ok(false),
        }
    }

    /// The writer has other types, or excludes at least as much.
    fn negation(&mut self, node: &Node, written: &Written<'a>) -> Verdict {
        let Some(excluded) = node.child("not") else { return Ok(true) };
        let parts = self.readers.closure([excluded]);
        self.state.budget.spend(parts.len())?;
        let mut lists = parts.iter().filter_map(|&id| self.readers[id].assertions.values.as_ref());
        let is_other_value =
            written.value.is_some_and(|(text, _)| lists.any(|list| !list.contains_key(text)));
        let negations: Vec<Id> =
            written.nodes(self.writers).filter_map(|writer| writer.child("not")).collect();
        let fulfilled = is_other_value
            || !self.readers.types(&parts).meets(written.types)
            || self.any(negations, |check, wider| check.swapped(|check| check.pair(wider, [excluded])))?;
        Ok(self.demand(fulfilled, "not", "NOT_TYPE_EXTENDED"))
    }

    /// Both consequences must hold. Those of the writer help if its condition is the same.
    fn condition(&mut self, node: &Node, written: &Written<'a>) -> Verdict {
        let Some(condition) = node.child("if").filter(|_| self.is_exact()) else { return Ok(true) };
        let mut alike = Vec::new();
        for writer in written.nodes(self.writers) {
            alike.extend(self.is_among(condition, writer.child("if").as_slice())?.then_some(writer));
        }
        self.all(["then", "else"], |check, keyword| {
            let Some(read) = node.child(keyword) else { return Ok(true) };
            let written = written.and(check.writers, alike.iter().filter_map(|writer| writer.child(keyword)));
            check.at(&[keyword], |check| check.covers(read, &written))
        })
    }
}
