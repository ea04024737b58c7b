//! A map from resource patterns to values that finds the patterns of a resource without reading the others. Its clones
//! share their nodes.

use std::iter;
use std::ops::Bound;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync as SharedMap;

use super::binding::{ResourcePattern, WILDCARD};
use super::codes::{PatternType, ResourceType};

type Names<V> = SharedMap<Arc<str>, V>;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Patterns<V>(SharedMap<(ResourceType, PatternType), Names<V>>);

impl<V> Default for Patterns<V> {
    fn default() -> Patterns<V> {
        Patterns(SharedMap::new_sync())
    }
}

impl<V: Clone + Default + PartialEq> Patterns<V> {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn get(&self, pattern: ResourcePattern<'_>) -> Option<(ResourcePattern<'_>, &V)> {
        let ResourcePattern { resource_type, pattern_type, name } = pattern;
        let (name, value) = self.0.get(&(resource_type, pattern_type))?.get_key_value(name)?;
        Some((ResourcePattern { resource_type, pattern_type, name }, value))
    }

    /// Changes the value of a pattern. Patterns with the default value are not stored.
    pub(super) fn change(&mut self, pattern: ResourcePattern<'_>, change: impl FnOnce(&mut V)) {
        let key = (pattern.resource_type, pattern.pattern_type);
        if !self.0.contains_key(&key) {
            self.0.insert_mut(key, Names::new_sync());
        }
        let Some(names) = self.0.get_mut(&key) else { return };
        change_value(names, pattern.name, |value| {
            change(value);
            *value != V::default()
        });
        if names.is_empty() {
            self.0.remove_mut(&key);
        }
    }

    /// The patterns of one type of resources, or of all.
    pub(super) fn iter(&self, only: Option<ResourceType>) -> impl Iterator<Item = (ResourcePattern<'_>, &V)> {
        let of_type = self.0.iter().filter(move |((own, _), _)| only.is_none_or(|only| only == *own));
        of_type.flat_map(|(&(resource_type, pattern_type), names)| {
            names
                .iter()
                .map(move |(name, value)| (ResourcePattern { resource_type, pattern_type, name }, value))
        })
    }

    /// The patterns that include a resource: its name, its prefixes from the longest on, and the wildcard.
    pub(super) fn of_resource<'a>(
        &'a self,
        resource_type: ResourceType,
        name: &str,
    ) -> impl Iterator<Item = (ResourcePattern<'a>, &'a V)> {
        let literal =
            move |name| self.get(ResourcePattern { resource_type, pattern_type: PatternType::Literal, name });
        let wildcard = literal(WILDCARD).filter(|_| name != WILDCARD);
        literal(name).into_iter().chain(self.prefixes(resource_type, name)).chain(wildcard)
    }

    /// The prefixed patterns that include a resource, longest first.
    pub(super) fn prefixes<'a>(
        &'a self,
        resource_type: ResourceType,
        name: &str,
    ) -> impl Iterator<Item = (ResourcePattern<'a>, &'a V)> {
        let pattern_type = PatternType::Prefixed;
        let names = self.0.get(&(resource_type, pattern_type));
        let mut rest = Some(name);
        iter::from_fn(move || {
            let (prefix, value) = longest_prefix(names?, rest?)?;
            rest = prefix.len().checked_sub(1).map(|end| &name[..name.floor_char_boundary(end)]);
            Some((ResourcePattern { resource_type, pattern_type, name: prefix }, value))
        })
    }
}

/// A prefix of `name` is not above `name`. If the highest key that is not above it is no prefix, no prefix is longer than
/// what the two have in common.
fn longest_prefix<'a, V>(names: &'a Names<V>, mut name: &str) -> Option<(&'a str, &'a V)> {
    loop {
        let (key, value) = names.range::<str, _>((Bound::Unbounded, Bound::Included(name))).next_back()?;
        let common = iter::zip(key.bytes(), name.bytes()).take_while(|(a, b)| a == b).count();
        if common == key.len() {
            return Some((key, value));
        }
        name = &name[..name.floor_char_boundary(common)];
    }
}

/// Changes the value of a key, which begins as the default. `change` returns whether to keep the key.
pub(super) fn change_value<V: Clone + Default>(
    map: &mut SharedMap<Arc<str>, V>,
    key: &str,
    change: impl FnOnce(&mut V) -> bool,
) {
    if !map.contains_key(key) {
        map.insert_mut(key.into(), V::default());
    }
    if !map.get_mut(key).is_some_and(change) {
        map.remove_mut(key);
    }
}
