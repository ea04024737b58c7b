//! Certificate policies along a path (RFC 5280, 6.1.3 to 6.1.5). Every policy is acceptable, as in Java, so they matter only
//! below an authority that requires one.

use super::der::{self, Der};

pub const POLICIES: &str = "2.5.29.32";
pub const MAPPINGS: &str = "2.5.29.33";
pub const CONSTRAINTS: &str = "2.5.29.36";
pub const INHIBIT_ANY: &str = "2.5.29.54";
const ANY: &str = "2.5.29.32.0";

/// What the extensions of a certificate say about policies.
#[derive(Default)]
pub struct Policies {
    own: Vec<String>,
    /// A policy of the issuer, and one of the subject that stands for it.
    mappings: Vec<(String, String)>,
    /// Number of further certificates until a policy is required, mappings are forbidden, and [`ANY`] is.
    limits: [Option<u32>; 3],
}

impl Policies {
    /// Reads one of the four extensions.
    pub fn read(&mut self, oid: &str, mut value: Der<'_>) -> Option<()> {
        if oid == INHIBIT_ANY {
            return value.number().map(|number| self.limits[2] = Some(number));
        }
        let mut list = value.sequence()?;
        while !list.is_empty() {
            let element = list.element()?;
            let mut fields = Der(element.body);
            match oid {
                POLICIES => self.own.push(fields.oid()?),
                MAPPINGS => self.mappings.push((fields.oid()?, fields.oid()?)),
                _ => {
                    let number = Der(&der::encode(der::INTEGER, &[element.body])).number()?;
                    *self.limits[..2].get_mut(usize::from(element.tag ^ der::implicit(0)))? = Some(number);
                }
            }
        }
        Some(())
    }
}

/// `chain` begins with the presented certificate, and lacks the anchor. Each has its policies, and whether it is self-issued.
pub fn are_satisfied(chain: &[(&Policies, bool)]) -> bool {
    // The policies that the next certificate may have.
    let mut valid = vec![ANY];
    let mut left = [u32::MAX; 3];
    for (at, (policies, is_self_issued)) in chain.iter().enumerate().rev() {
        let is_counted = at == 0 || !is_self_issued;
        let own = policies.own.iter().map(String::as_str);
        let inherits = own.clone().any(|it| it == ANY) && (left[2] > 0 || !is_counted);
        let named: Vec<&str> =
            own.filter(|it| *it != ANY && (valid.contains(it) || valid.contains(&ANY))).collect();
        valid.retain(|it| inherits && !named.contains(it));
        valid.extend(named);
        if left[0] == 0 && valid.is_empty() {
            return false;
        }
        if at == 0 {
            return !valid.is_empty() || (left[0] > 1 && policies.limits[0] != Some(0));
        }
        if policies.mappings.iter().any(|(from, to)| from == ANY || to == ANY) {
            return false;
        }
        let applies = |from: &str| left[1] > 0 && (valid.contains(&from) || valid.contains(&ANY));
        let mapped: Vec<&str> =
            policies.mappings.iter().filter(|(from, _)| applies(from)).map(|(_, to)| &**to).collect();
        valid.retain(|it| policies.mappings.iter().all(|(from, _)| from != it));
        valid.extend(mapped);
        for (left, limit) in left.iter_mut().zip(policies.limits) {
            *left = left.saturating_sub(is_counted.into()).min(limit.unwrap_or(u32::MAX));
        }
    }
    true
}
