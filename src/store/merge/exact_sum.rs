//! An exact sum of floating-point numbers.
//!
//! A running `f64` total would depend on the order in which a node received the values, and would
//! keep the rounding errors of members that have left. This sum is a fixed-point number wide enough
//! for every finite `f64`. It is rounded once, when it is read.

/// Bits per digit. Digits are stored in 64 bits, so additions need no carry.
const DIGIT_BITS: usize = 32;
const DIGIT_MASK: i64 = (1 << DIGIT_BITS) - 1;

/// Enough digits for the 2,098 bit positions of an `f64`, plus the carries of 2^31 terms.
const DIGITS: usize = 68;

const FRACTION_BITS: u32 = f64::MANTISSA_DIGITS - 1;

/// The sum in units of the smallest positive `f64`, lowest digit first.
#[derive(Clone, Debug)]
pub(super) struct ExactSum(Box<[i64; DIGITS]>);

impl Default for ExactSum {
    fn default() -> ExactSum {
        ExactSum(Box::new([0; DIGITS]))
    }
}

impl ExactSum {
    /// Adds a finite number. Adding its negation removes it again without a trace.
    pub(super) fn add(&mut self, number: f64) {
        let bits = number.abs().to_bits();
        let exponent = (bits >> FRACTION_BITS) as usize;
        let implicit_bit = u64::from(exponent > 0) << FRACTION_BITS;
        let mantissa = implicit_bit | (bits & ((1 << FRACTION_BITS) - 1));
        let shift = exponent.saturating_sub(1);
        let mut rest = u128::from(mantissa) << (shift % DIGIT_BITS);
        let sign = if number.is_sign_negative() { -1 } else { 1 };
        for digit in &mut self.0[shift / DIGIT_BITS..][..3] {
            *digit += sign * (rest as i64 & DIGIT_MASK);
            rest >>= DIGIT_BITS;
        }
    }

    /// The `f64` that is nearest to this sum plus an integer.
    pub(super) fn rounded_with(&self, integer: i128) -> f64 {
        let (mut sum, mut rest) = (self.clone(), integer);
        // Each step adds the leading 53 bits of the rest, which a float holds exactly.
        while rest != 0 {
            let part = rest as f64;
            sum.add(part);
            rest -= part as i128;
        }
        sum.rounded()
    }

    /// The nearest `f64`, or an infinity if the sum is too large.
    fn rounded(&self) -> f64 {
        match self.digits(1) {
            Some(digits) => round(&digits),
            None => self.digits(-1).map_or(0.0, |digits| -round(&digits)),
        }
    }

    /// The digits of the sum times `sign`, with carries propagated; `None` if that is negative.
    fn digits(&self, sign: i64) -> Option<[i64; DIGITS]> {
        let mut carry = 0;
        let digits = self.0.map(|digit| {
            let total = sign * digit + carry;
            carry = total >> DIGIT_BITS;
            total & DIGIT_MASK
        });
        (carry == 0).then_some(digits)
    }
}

fn round(digits: &[i64; DIGITS]) -> f64 {
    let top = digits.iter().rposition(|digit| *digit != 0).unwrap_or(0);
    let (low, high) = digits.split_at(top.saturating_sub(2));
    let leading = high[..3].iter().rev().fold(0, |sum, digit| (sum << DIGIT_BITS) | *digit as u128);
    // Three digits have at least 65 significant bits, so the lower digits can only break a tie.
    let sticky = u128::from(low.iter().any(|digit| *digit != 0));
    let unit = match low.len() * DIGIT_BITS {
        shift if shift < FRACTION_BITS as usize => 1 << shift,
        shift => (shift as u64 - u64::from(FRACTION_BITS) + 1) << FRACTION_BITS,
    };
    (leading | sticky) as f64 * f64::from_bits(unit)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn sum(numbers: &[f64]) -> f64 {
        let mut sum = ExactSum::default();
        numbers.iter().for_each(|number| sum.add(*number));
        sum.rounded()
    }

    fn finite() -> impl Strategy<Value = f64> {
        any::<u64>().prop_map(f64::from_bits).prop_filter("finite", |number| number.is_finite())
    }

    #[test]
    fn sum_is_rounded_once() {
        assert_eq!(sum(&[0.1; 10]), 1.0);
        assert_eq!(sum(&[f64::MAX, f64::MAX, -f64::MAX]), f64::MAX);
        assert_eq!(sum(&[-f64::MAX, -f64::MAX]), f64::NEG_INFINITY);
        assert_eq!(sum(&[5e-324, 5e-324]), 1e-323);
        assert_eq!(sum(&[1.0, f64::EPSILON / 2.0]), 1.0);
        assert_eq!(sum(&[1.0, f64::EPSILON / 2.0, 5e-324]), 1.0 + f64::EPSILON);
    }

    proptest! {
        /// The hardware rounds a single addition correctly.
        #[test]
        fn removed_term_leaves_no_trace(a in finite(), scale in -4.0..4.0, other in finite()) {
            for b in [a * scale, other].into_iter().filter(|b: &f64| b.is_finite()) {
                prop_assert_eq!(sum(&[a, other, b, -other]), a + b);
            }
        }
    }
}
