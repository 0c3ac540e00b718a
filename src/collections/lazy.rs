//! State that most members do not have. Costs one pointer until it is first written.

use std::ops::Deref;

/// A type with one shared empty value.
pub(crate) trait Empty: Default + 'static {
    /// The empty value.
    fn empty() -> &'static Self;
}

/// A `T` that is allocated by [`Lazy::get_or_alloc`] and reads as [`Empty::empty`] before.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lazy<T>(Option<Box<T>>);

impl<T> Lazy<T> {
    /// An unallocated value, usable in constants.
    pub(crate) const fn new() -> Lazy<T> {
        Lazy(None)
    }
}

impl<T: Empty> Lazy<T> {
    /// Returns the value for writing. Allocates it if necessary.
    pub(crate) fn get_or_alloc(&mut self) -> &mut T {
        self.0.get_or_insert_default()
    }

    /// Returns the value for writing if it is allocated. Enough to remove something from it.
    pub(crate) fn get_mut(&mut self) -> Option<&mut T> {
        self.0.as_deref_mut()
    }

    /// Removes and returns the value, if it is allocated.
    pub(crate) fn take(&mut self) -> Option<Box<T>> {
        self.0.take()
    }

    /// Whether anything is allocated.
    #[cfg(test)]
    pub(crate) fn is_allocated(&self) -> bool {
        self.0.is_some()
    }
}

impl<T: Empty> Deref for Lazy<T> {
    type Target = T;
    fn deref(&self) -> &T {
        match &self.0 {
            Some(value) => value,
            None => T::empty(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Empty for Vec<u8> {
        fn empty() -> &'static Self {
            static EMPTY: Vec<u8> = Vec::new();
            &EMPTY
        }
    }

    #[test]
    fn reading_and_taking_allocate_nothing() {
        let mut lazy: Lazy<Vec<u8>> = Lazy::default();
        assert!(
            lazy.is_empty()
                && lazy.get_mut().is_none()
                && lazy.take().is_none()
                && !lazy.is_allocated()
        );
        lazy.get_or_alloc().push(7);
        assert_eq!(*lazy, [7]);
        assert_eq!(lazy.take().as_deref(), Some(&vec![7]));
        assert!(lazy.is_empty() && !lazy.is_allocated());
    }
}
