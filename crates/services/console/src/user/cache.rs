//! Recent results of expensive questions. Callers that ask at the same time share one load.

use std::any::{Any, TypeId};
use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use klamm_operations::{LocalBoxFuture, Result};
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Maximum number of results. Another one replaces the one that expires first.
const ENTRIES_MAX: usize = 256;

/// The last result, and when its load has ended. It is locked during a load.
type Slot = Mutex<Option<(Instant, Result<Rc<dyn Any>>)>>;
type Key = (TypeId, String);

struct Entry {
    slot: Rc<Slot>,
    /// After this time, the result is too old for the last caller.
    expires: Instant,
}

#[derive(Default)]
pub struct Cache {
    entries: RefCell<HashMap<Key, Entry>>,
}

impl Cache {
    /// Runs `load` unless there is a recent result. An error goes only to the callers that have waited for it.
    pub async fn get<T: 'static>(
        &self,
        key: String,
        max_age: Duration,
        load: impl Future<Output = Result<T>>,
    ) -> Result<Rc<T>> {
        let load = Box::pin(async move { Ok(Rc::new(load.await?) as Rc<dyn Any>) });
        match self.get_any((TypeId::of::<T>(), key), max_age, load).await?.downcast() {
            Ok(value) => Ok(value),
            Err(_) => unreachable!("the key contains the type"),
        }
    }

    async fn get_any(
        &self,
        key: Key,
        max_age: Duration,
        load: LocalBoxFuture<'_, Result<Rc<dyn Any>>>,
    ) -> Result<Rc<dyn Any>> {
        let slot = self.slot(key, max_age);
        let asked = Instant::now();
        let mut last = slot.lock().await;
        match &*last {
            Some((loaded, Ok(value))) if asked < *loaded + max_age => Ok(value.clone()),
            Some((loaded, Err(fault))) if asked < *loaded => Err(fault.clone()),
            _ => {
                let result = load.await;
                *last = Some((Instant::now(), result.clone()));
                result
            }
        }
    }

    fn slot(&self, key: Key, max_age: Duration) -> Rc<Slot> {
        let mut entries = self.entries.borrow_mut();
        let slot = entries.remove(&key).map(|entry| entry.slot).unwrap_or_default();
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
