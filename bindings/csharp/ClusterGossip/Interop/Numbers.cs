using System;
using System.Globalization;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// Converts numbers between types where no digit is lost, because one member may write 1 and
    /// another 0.7 under the same key.
    /// </summary>
    internal static class Numbers
    {
        // 2^63, the first number that does not fit into a long.
        private const double LongEnd = 9223372036854775808.0;

        /// <summary>Whether <see cref="To"/> can return this type.</summary>
        internal static bool IsNumber(Type type)
        {
            TypeCode code = Type.GetTypeCode(type);
            return !type.IsEnum && code >= TypeCode.SByte && code <= TypeCode.Decimal;
        }

        /// <summary>
        /// Converts a <c>long</c> or <c>double</c>. Returns null if the type is no number, or
        /// cannot hold this one exactly. Only a <c>float</c> rounds a double within its range.
        /// </summary>
        internal static object? To(Type type, object value)
        {
            if (!IsNumber(type))
            {
                return null;
            }
            if (type == typeof(double) || type == typeof(float))
            {
                return ToFloat(type, value);
            }
            if (value is double number)
            {
                if (type == typeof(ulong) && number >= LongEnd && number < 2 * LongEnd)
                {
                    return (ulong)number;
                }
                if (!(number >= -LongEnd && number < LongEnd && Math.Floor(number) == number))
                {
                    return type == typeof(decimal) ? ToDecimal(number) : null;
                }
                value = (long)number;
            }
            try
            {
                // Throws if the type is too small.
                return Convert.ChangeType(value, type, null);
            }
            catch (OverflowException)
            {
                return null;
            }
        }

        /// <summary>Converts to the library's only integer type.</summary>
        internal static long Signed(ulong value) => value <= long.MaxValue
            ? (long)value
            : throw new OverflowException("the number " + value
                + " does not fit into a signed 64-bit integer: store it as a string");

        /// <summary>The <c>long</c> or <c>double</c> that is read back as this number.</summary>
        internal static object Stored(decimal value)
        {
            if (value == decimal.Truncate(value) && value >= long.MinValue
                && value <= long.MaxValue)
            {
                return (long)value;
            }
            double number = ToDouble(value);
            return value.Equals(To(typeof(decimal), number))
                ? number
                : throw new ArgumentException("the number "
                    + value.ToString(CultureInfo.InvariantCulture) + " has more digits than a "
                    + "double: round it to 15 digits, or store it as a string", nameof(value));
        }

        // Both go by the digits, because the casts between the two types round.
        private static double ToDouble(decimal value) =>
            double.Parse(value.ToString(CultureInfo.InvariantCulture),
                CultureInfo.InvariantCulture);

        private static decimal? ToDecimal(double number) =>
            decimal.TryParse(number.ToString("R", CultureInfo.InvariantCulture), NumberStyles.Float,
                CultureInfo.InvariantCulture, out decimal found) && ToDouble(found) == number
                ? found
                : (decimal?)null;

        private static object? ToFloat(Type type, object value)
        {
            double number;
            if (value is long integer)
            {
                number = integer;
                if (number >= LongEnd || (long)number != integer)
                {
                    return null;
                }
            }
            else
            {
                number = (double)value;
            }
            if (type == typeof(double))
            {
                return number;
            }
            float narrow = (float)number;
            bool isRounded = value is double && narrow != 0 && !float.IsInfinity(narrow);
            return isRounded || narrow == number || double.IsNaN(number) ? (object)narrow : null;
        }
    }
}
