//! Ids that members are given: the name of the client or of the static member, a dash, and a random UUID.

use klamm_base::rng::Rng;

/// Maximum length of the name in a member id. The response to each member contains the leader's id, and a name may
/// have the maximum length of a string.
const NAME_MAX: usize = 255;
/// The dash and the UUID.
const SUFFIX_LEN: usize = 37;

pub fn new_member_id(name: &str, rng: &mut dyn Rng) -> String {
    format!("{}-{}", prefix(name), random_uuid_text(rng))
}

/// Length of a new member id for a client or instance with this name.
pub fn new_member_id_len(name: &str) -> usize {
    prefix(name).len() + SUFFIX_LEN
}

fn prefix(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_MAX)]
}

/// A random UUID as Java writes it: version 4, `8-4-4-4-12`.
fn random_uuid_text(rng: &mut dyn Rng) -> String {
    let high = (rng.next_u64() & !0xf000) | 0x4000;
    let low = (rng.next_u64() & !(0b11 << 62)) | (0b10 << 62);
    format!(
        "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
        high >> 32,
        (high >> 16) & 0xffff,
        high & 0xffff,
        low >> 48,
        low & 0xffff_ffff_ffff
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_base::rng::SeededRng;

    #[test]
    fn a_long_name_is_cut_between_characters() {
        let cut = |name: &str| {
            let id = new_member_id(name, &mut SeededRng::new(1));
            assert_eq!(id.len(), new_member_id_len(name));
            assert!(name.starts_with(&id[..id.len() - SUFFIX_LEN]));
            id.len()
        };
        assert_eq!(cut("c"), 1 + SUFFIX_LEN);
        assert_eq!(cut(&"c".repeat(255)), 255 + SUFFIX_LEN);
        assert_eq!(cut(&"c".repeat(32_767)), 255 + SUFFIX_LEN);
        assert_eq!(cut(&"é".repeat(200)), 254 + SUFFIX_LEN);
    }
}
