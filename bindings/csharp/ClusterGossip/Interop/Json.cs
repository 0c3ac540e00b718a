using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.Text;

namespace ClusterGossip.Interop
{
    /// <summary>
    /// Converts JSON texts from and to dictionaries, lists and plain values, because netstandard2.0
    /// has no JSON parser.
    /// </summary>
    internal sealed class Json
    {
        /// <summary>The library accepts no deeper values.</summary>
        internal const int DepthMax = 100;

        private readonly string text;
        private bool keepsItemTexts;
        private int at;

        private Json(string text)
        {
            this.text = text;
        }

        /// <summary>Parses a text that the library has checked.</summary>
        /// <exception cref="FormatException">The text is no JSON.</exception>
        internal static object? Parse(string text)
        {
            Json parser = new Json(text);
            object? value = parser.Value(DepthMax);
            if (parser.Next() != '\0')
            {
                throw parser.Wrong();
            }
            return value;
        }

        /// <summary>Like <see cref="Parse"/>, but each item stays a string of JSON.</summary>
        internal static object? Split(string text) =>
            new Json(text) { keepsItemTexts = true }.Value(DepthMax);

        /// <summary>
        /// Writes a dictionary, a list or a plain value. With codecs, it also writes the types of
        /// <see cref="Conversions"/>.
        /// </summary>
        /// <exception cref="ArgumentException">The value has another type.</exception>
        internal static string Write(object? value, MessageCodecs? codecs = null)
        {
            StringBuilder text = new StringBuilder();
            Write(text, value, DepthMax, codecs);
            return text.ToString();
        }

        private static void Write(StringBuilder text, object? value, int depth,
            MessageCodecs? codecs)
        {
            string? characters = value as string;
            if (depth < 0)
            {
                throw new ArgumentException("the value has more than 100 levels", nameof(value));
            }
            if (value == null)
            {
                text.Append("null");
            }
            else if (characters != null)
            {
                WriteString(text, characters);
            }
            else if (value is bool)
            {
                text.Append((bool)value ? "true" : "false");
            }
            else if (IsObject(value))
            {
                char before = '{';
                foreach (KeyValuePair<string, object?> item in Items(value))
                {
                    text.Append(before);
                    before = ',';
                    WriteString(text, item.Key);
                    text.Append(':');
                    Write(text, item.Value, depth - 1, codecs);
                }
                text.Append(before == '{' ? "{}" : "}");
            }
            else if (value is IList && !(value is byte[]))
            {
                IList list = (IList)value;
                for (int index = 0; index < list.Count; index++)
                {
                    text.Append(index == 0 ? '[' : ',');
                    Write(text, list[index], depth - 1, codecs);
                }
                text.Append(list.Count == 0 ? "[]" : "]");
            }
            else
            {
                bool isPlain = codecs == null || Numbers.IsNumber(value.GetType());
                text.Append((isPlain ? null : Conversions.ToJson(value, codecs!)) ?? Number(value));
            }
        }

        /// <summary>Whether the value is a dictionary, which becomes an object.</summary>
        internal static bool IsObject(object value) =>
            value is IDictionary || value is IDictionary<string, object?>;

        private static IEnumerable<KeyValuePair<string, object?>> Items(object value) =>
            value as IDictionary<string, object?> ?? Items((IDictionary)value);

        private static IEnumerable<KeyValuePair<string, object?>> Items(IDictionary value)
        {
            foreach (DictionaryEntry item in value)
            {
                string name = item.Key as string ?? throw new ArgumentException(
                    "JSON object keys must be strings, not " + item.Key + " ("
                    + item.Key.GetType().Name + ")", nameof(value));
                yield return new KeyValuePair<string, object?>(name, item.Value);
            }
        }

        private static string Number(object value)
        {
            if (value is double || value is float)
            {
                double number = Convert.ToDouble(value, CultureInfo.InvariantCulture);
                if (!double.IsNaN(number) && !double.IsInfinity(number))
                {
                    // In its own type, because 0.1f as a double has the digits 0.10000000149...
                    string digits =
                        ((IFormattable)value).ToString("R", CultureInfo.InvariantCulture);
                    // Without a point, readers would take it for an integer.
                    bool isWhole = digits.IndexOf('.') < 0 && digits.IndexOf('E') < 0;
                    return isWhole ? digits + ".0" : digits;
                }
            }
            else if (value is decimal
                || (value is IConvertible && value.GetType().IsPrimitive && !(value is char)))
            {
                return ((IConvertible)value).ToString(CultureInfo.InvariantCulture);
            }
            throw new ArgumentException(
                "JSON cannot represent " + value + " (" + value.GetType().Name + ")",
                nameof(value));
        }

        private static void WriteString(StringBuilder text, string characters)
        {
            text.Append('"');
            foreach (char each in characters)
            {
                if (each == '"' || each == '\\')
                {
                    text.Append('\\').Append(each);
                }
                else if (each < ' ')
                {
                    text.Append("\\u");
                    text.Append(((int)each).ToString("x4", CultureInfo.InvariantCulture));
                }
                else
                {
                    text.Append(each);
                }
            }
            text.Append('"');
        }

        /// <summary>The next character that is no space; zero at the end.</summary>
        private char Next()
        {
            while (at < text.Length && " \t\r\n".IndexOf(text[at]) >= 0)
            {
                at++;
            }
            return at < text.Length ? text[at] : '\0';
        }

        private FormatException Wrong()
        {
            return new FormatException("invalid JSON at character " + at);
        }

        private void Expect(string word)
        {
            if (string.CompareOrdinal(text, at, word, 0, word.Length) != 0)
            {
                throw Wrong();
            }
            at += word.Length;
        }

        private object? Value(int depth)
        {
            if (depth < 0)
            {
                throw Wrong();
            }
            switch (Next())
            {
                case '{':
                    return Items(depth);
                case '[':
                    return List(depth);
                case '"':
                    return String();
                case 't':
                    Expect("true");
                    return true;
                case 'f':
                    Expect("false");
                    return false;
                case 'n':
                    Expect("null");
                    return null;
                default:
                    return Number();
            }
        }

        private object? Item(int depth)
        {
            Next();
            int from = at;
            object? value = Value(depth - 1);
            return keepsItemTexts && depth == DepthMax ? text.Substring(from, at - from) : value;
        }

        private Dictionary<string, object?> Items(int depth)
        {
            Dictionary<string, object?> items =
                new Dictionary<string, object?>(StringComparer.Ordinal);
            while (More('{', '}', items.Count == 0))
            {
                Next();
                string name = String();
                Next();
                Expect(":");
                items[name] = Item(depth);
            }
            return items;
        }

        private List<object?> List(int depth)
        {
            List<object?> list = new List<object?>();
            while (More('[', ']', list.Count == 0))
            {
                list.Add(Item(depth));
            }
            return list;
        }

        /// <summary>
        /// Reads the character before an item, or the end. A repeated name in an object leaves its
        /// count as it is, so only the character itself tells the beginning.
        /// </summary>
        private bool More(char begin, char end, bool isEmpty)
        {
            char next = Next();
            at++;
            if (next == end)
            {
                return false;
            }
            if (next != ',' && !(next == begin && isEmpty))
            {
                at--;
                throw Wrong();
            }
            if (next == begin && Next() == end)
            {
                at++;
                return false;
            }
            return true;
        }

        private string String()
        {
            Expect("\"");
            StringBuilder found = new StringBuilder();
            while (true)
            {
                int from = at;
                while (at < text.Length && text[at] != '"' && text[at] != '\\')
                {
                    at++;
                }
                found.Append(text, from, at - from);
                if (at >= text.Length - 1 && (at >= text.Length || text[at] == '\\'))
                {
                    throw Wrong();
                }
                if (text[at++] == '"')
                {
                    return found.ToString();
                }
                found.Append(Escaped(text[at++]));
            }
        }

        private char Escaped(char name)
        {
            int plain = "\"\\/bfnrt".IndexOf(name);
            if (plain >= 0)
            {
                return "\"\\/\b\f\n\r\t"[plain];
            }
            if (name != 'u' || at + 4 > text.Length)
            {
                throw Wrong();
            }
            int unit = 0;
            foreach (char digit in text.Substring(at, 4))
            {
                if (!Uri.IsHexDigit(digit))
                {
                    throw Wrong();
                }
                unit = (unit * 16) + Uri.FromHex(digit);
            }
            at += 4;
            return (char)unit;
        }

        private object Number()
        {
            int from = at;
            while (at < text.Length && "+-.0123456789eE".IndexOf(text[at]) >= 0)
            {
                at++;
            }
            string digits = text.Substring(from, at - from);
            long whole;
            if (long.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture,
                out whole))
            {
                return whole;
            }
            double number;
            if (!double.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture,
                out number))
            {
                at = from;
                throw Wrong();
            }
            return number;
        }
    }
}
