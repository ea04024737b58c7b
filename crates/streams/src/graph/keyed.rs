//! A store with the types of its keys and values.

use std::any::Any;
use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::context::Dropped;
use klamm_streams_task::plan::{KeyValueLayout, Layout, NodeId, StoreId, StoreLog};
use klamm_streams_task::store::Stamped;
use klamm_streams_task::{Application, Context, Fault, Headers, Stage};

use super::draft::{Graph, NewStore};
use super::placement::Placing;
use crate::data::codec::{Codec, Erased, Field, typed, typed_box};
use crate::data::probe;

/// `keys` encodes the local keys of the store's layout.
pub struct Keyed<K, V> {
    pub id: StoreId,
    pub keys: Codec<K>,
    pub values: Codec<V>,
    /// Queries find the partition of a key by it.
    pub placing: Option<Placing>,
}

pub enum Key {
    Bytes(Vec<u8>),
    Null,
    /// The key cannot be encoded, and the record was skipped.
    Skipped,
}

impl Key {
    /// Encodes a key of a store, or a part of it.
    pub fn of<K>(context: &mut Context, store: StoreId, codec: &Codec<K>, key: &K) -> Result<Key, Fault> {
        let mut bytes = Vec::with_capacity(32);
        match codec.encode(Field::key(context.application().topic_of_store(store)), key, &mut bytes) {
            Ok(true) => Ok(Key::Bytes(bytes)),
            Ok(false) => Ok(Key::Null),
            Err(fault) => context.bad_record(Stage::Processing, fault).map(|()| Key::Skipped),
        }
    }
}

impl<K, V> Clone for Keyed<K, V> {
    fn clone(&self) -> Keyed<K, V> {
        Keyed {
            id: self.id,
            keys: self.keys.clone(),
            values: self.values.clone(),
            placing: self.placing.clone(),
        }
    }
}

impl<K: 'static, V: Clone + 'static> Keyed<K, V> {
    /// Adds a store that `node` writes, and that queries and processors can find by its name.
    pub fn add(
        graph: &Graph,
        node: NodeId,
        store: NewStore,
        keys: Codec<K>,
        values: Codec<V>,
    ) -> Keyed<K, V> {
        let mut draft = graph.draft();
        let id = draft.add_store(node, store, Arc::new(Erased(values.clone())));
        let keyed = Keyed { id, keys, values, placing: draft.placements.placing(&draft.sources_of(node)) };
        let store = &draft.plan.stores[keyed.id.0];
        if let StoreLog::Changelog(topic) = store.log
            && store.layout.name() == KeyValueLayout.name()
        {
            draft.probes.push((topic, probe::keys(keyed.keys.clone(), true)));
        }
        draft.plan.stores[keyed.id.0].typed = Some(Box::new(keyed.clone()));
        keyed
    }

    /// The store with this name, or the reason why there is none with these types.
    pub fn find<'a>(plan: &'a klamm_streams_task::Plan, name: &str) -> Result<&'a Keyed<K, V>, String> {
        let store = plan.store_named(name).ok_or_else(|| format!("the topology has no store {name}"))?;
        let typed = plan.stores[store.0].typed.as_ref().and_then(|typed| typed.downcast_ref());
        typed.ok_or_else(|| format!("store {name} has other types of keys or values"))
    }

    pub fn key(&self, context: &mut Context, key: &K) -> Result<Key, Fault> {
        Key::of(context, self.id, &self.keys, key)
    }

    /// The bytes of a key that is to be written. `None`: the record was dropped for its null key, or skipped.
    pub fn key_to_write(&self, context: &mut Context, key: &K) -> Result<Option<Vec<u8>>, Fault> {
        match self.key(context, key)? {
            Key::Bytes(bytes) => Ok(context.check_key(self.id, &bytes)?.then_some(bytes)),
            Key::Null => {
                context.drop_record(Dropped::Null);
                Ok(None)
            }
            Key::Skipped => Ok(None),
        }
    }

    pub fn decode_key(&self, application: &Application, key: &[u8]) -> Result<K, Fault> {
        let field = Field::key(application.topic_of_store(self.id));
        let key = self.keys.decode(field, Some(&Bytes::copy_from_slice(key)), &Headers::default());
        key.map_err(|fault| fault.in_store(&application.store(self.id).name))
    }

    /// A copy of the latest value, and its timestamp.
    pub fn get(&self, context: &mut Context, key: &[u8]) -> Result<Option<(V, i64)>, Fault> {
        let store = context.store(self.id);
        let place = store.load(key)?;
        Ok(store.value(place).map(|(value, timestamp_ms)| (typed::<V>(value).clone(), timestamp_ms)))
    }

    /// The value for a store, in which null deletes the key.
    pub fn boxed(&self, value: Option<V>) -> Option<Box<dyn Any>> {
        value.filter(|value| !self.values.is_null(value)).map(|value| Box::new(value) as Box<dyn Any>)
    }

    pub fn unboxed((value, timestamp_ms): Stamped) -> (V, i64) {
        (*typed_box(value), timestamp_ms)
    }
}
