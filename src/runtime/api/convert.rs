//! Conversions between [`Value`] and the types of Rust. Each is exact, or fails, except that an
//! `f32` rounds a floating-point number.

use std::borrow::Cow;
use std::rc::Rc;
use std::sync::Arc;

use crate::error::{Error, Result, Status};
use crate::runtime::api::value::Value;

macro_rules! from {
    ($($($type:ty),* => |$value:ident| $made:expr;)*) => {
        $($(impl From<$type> for Value {
            fn from($value: $type) -> Value { $made }
        })*)*
    };
}

from! {
    String => |v| Value::Text(v);
    &str, &String, Cow<'_, str>, Box<str>, char => |v| Value::Text(v.into());
    &Cow<'_, str>, Arc<str>, &Arc<str>, Rc<str> => |v| Value::Text(v[..].into());
    Vec<u8> => |v| Value::Bytes(v);
    &[u8], Cow<'_, [u8]>, Box<[u8]> => |v| Value::Bytes(v.into());
    &Vec<u8>, Arc<[u8]>, Rc<[u8]> => |v| Value::Bytes(v.to_vec());
    bool => |v| Value::Bool(v);
    i64 => |v| Value::Int(v);
    i32, i16, i8, u32, u16, u8 => |v| Value::Int(v.into());
    f64 => |v| Value::Double(v);
    f32 => |v| Value::Double(v.into());
    &bool, &i64, &i32, &i16, &i8, &u32, &u16, &u8, &f64, &f32 => |v| Value::from(*v);
    &Value => |v| v.clone();
}

impl<const N: usize> From<&[u8; N]> for Value {
    fn from(bytes: &[u8; N]) -> Value {
        Value::Bytes(bytes.to_vec())
    }
}

macro_rules! from_wide_integers {
    ($($type:ty),*) => {
        $(/// Fails with `InvalidArgument` beyond the range of `i64`, which all languages share.
        impl TryFrom<$type> for Value {
            type Error = Error;
            fn try_from(number: $type) -> Result<Value> {
                i64::try_from(number).map(Value::Int).map_err(|cause| {
                    let text = format!(
                        "the number {number} does not fit in an i64, the integer type that all \
                         members can read; set it as a string or as bytes"
                    );
                    Error::new(Status::InvalidArgument, text).caused_by(cause)
                })
            }
        }

        impl TryFrom<&$type> for Value {
            type Error = Error;
            fn try_from(number: &$type) -> Result<Value> {
                Value::try_from(*number)
            }
        })*
    };
}

from_wide_integers!(u64, usize, isize, i128, u128);

/// The number, if it has no decimals. Wider than [`Value::as_int`], because a double can be.
fn whole(value: &Value) -> Option<i128> {
    const END: f64 = (1u128 << 127) as f64;
    match *value {
        Value::Double(d) => (d.fract() == 0.0 && (-END..END).contains(&d)).then_some(d as i128),
        _ => value.as_int().map(i128::from),
    }
}

/// The nearest `f32` to a floating-point number within its range. An integer must fit exactly.
fn single(value: &Value) -> Option<f32> {
    let double = value.as_double()?;
    let single = double as f32;
    let is_rounded = matches!(value, Value::Double(_)) && single.is_finite() && single != 0.0;
    (is_rounded || f64::from(single) == double || double.is_nan()).then_some(single)
}

macro_rules! try_into {
    ($($($type:ty),* => |$value:ident| $found:expr;)*) => {
        $($(impl TryFrom<&Value> for $type {
            type Error = Error;
            fn try_from($value: &Value) -> Result<$type> {
                $found.ok_or_else(|| $value.wrong_type(stringify!($type)))
            }
        }

        impl TryFrom<Value> for $type {
            type Error = Error;
            fn try_from(value: Value) -> Result<$type> {
                <$type>::try_from(&value)
            }
        })*)*
    };
}

try_into! {
    i128 => |v| whole(v);
    i64, i32, i16, i8, isize, u128, u64, u32, u16, u8, usize
        => |v| whole(v).and_then(|number| number.try_into().ok());
    f64 => |v| v.as_double();
    f32 => |v| single(v);
    bool => |v| v.as_bool();
    char => |v| v.as_text().and_then(|text| text.parse().ok());
    String => |v| v.as_text().map(str::to_owned);
    Vec<u8> => |v| v.as_bytes().map(<[u8]>::to_vec);
}
