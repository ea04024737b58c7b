//! Recent results of expensive questions. Callers that ask at the same time share one load.

use std::any::{Any, TypeId};
use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use klamm_operations::Result;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Maximum number of results. Another one replaces the one that expires first.
const ENTRIES_MAX: usize = 256;

/// The last result, and when its load has ended. It is locked during a load.
type Slot<T> = Mutex<Option<(Instant, Result<Rc<T>>)>>;

struct Entry {
    slot: Rc<dyn Any>,
    /// After this time, the result is too old for the last caller.
    expires: Instant,
}

#[derive(Default)]
pub struct Cache {
    entries: RefCell<HashMap<(TypeId, String), Entry>>,
}

impl Cache {
    /// Runs `load` unless there is a recent result. An error goes only to the callers that have waited for it.
    pub async fn get<T: 'static>(
        &self,
        key: String,
        max_age: Duration,
        load: impl Future<Output = Result<T>>,
    ) -> Result<Rc<T>> {
        let (slot, asked) = (self.slot::<T>(key, max_age), Instant::now());
        let mut last = slot.lock().await;
        match &*last {
            Some((loaded, Ok(value))) if asked < *loaded + max_age => Ok(value.clone()),
            Some((loaded, Err(fault))) if asked < *loaded => Err(fault.clone()),
            _ => {
                let result = load.await.map(Rc::new);
                *last = Some((Instant::now(), result.clone()));
                result
            }
        }
    }

    fn slot<T: 'static>(&self, key: String, max_age: Duration) -> Rc<Slot<T>> {
        let (mut entries, key) = (self.entries.borrow_mut(), (TypeId::of::<T>(), key));
        let slot: Rc<Slot<T>> =
            entries.remove(&key).and_then(|it| it.slot.downcast().ok()).unwrap_or_default();
        if entries.len() >= ENTRIES_MAX {
            let first = entries.values().map(|entry| entry.expires).min();
            entries.retain(|_, entry| Some(entry.expires) != first);
        }
        entries.insert(key, Entry { slot: slot.clone(), expires: Instant::now() + max_age });
        slot
    }

    /// Drops old results, unless they are being loaded again.
    pub fn expire(&self) {
        let now = Instant::now();
        self.entries.borrow_mut().retain(|_, entry| entry.expires > now || Rc::strong_count(&entry.slot) > 1);
    }

    /// Later callers get no result whose load has begun before this call.
    pub fn clear(&self) {
        self.entries.borrow_mut().clear();
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use klamm_operations::Fault;

    use super::*;

    const LONG: Duration = Duration::from_secs(3600);

    #[tokio::test]
    async fn callers_share_a_load_until_it_is_old_or_cleared() {
        let (cache, loads) = (Cache::default(), Cell::new(0));
        let load = async || {
            tokio::task::yield_now().await;
            Ok(loads.replace(loads.get() + 1))
        };
        let get = async |key: &str, max_age| *cache.get(key.to_owned(), max_age, load()).await.unwrap();
        assert_eq!(tokio::join!(get("a", LONG), get("a", LONG)), (0, 0));
        assert_eq!((get("a", LONG).await, get("b", LONG).await, get("a", Duration::ZERO).await), (0, 1, 2));
        cache.clear();
        assert_eq!(get("a", LONG).await, 3);
    }

    #[tokio::test]
    async fn errors_are_not_kept_and_the_size_is_bounded() {
        let cache = Cache::default();
        assert!(cache.get::<usize>("0".to_owned(), LONG, async { Err(Fault::invalid("no")) }).await.is_err());
        for number in 0..2 * ENTRIES_MAX {
            assert_eq!(cache.get(number.to_string(), LONG, async { Ok(number) }).await, Ok(Rc::new(number)));
        }
        assert!(cache.entries.borrow().len() <= ENTRIES_MAX);
    }
}
