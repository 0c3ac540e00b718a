using System;
using System.Collections;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Linq;

namespace ClusterGossip.Interop
{
    /// <summary>Creates the typed collections that JSON arrays and objects are read as.</summary>
#if NET
    [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = Trimming)]
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Trimming)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Trimming)]
#endif
    internal static class Collections
    {
        private const string Trimming = "Arrays, List and Dictionary are preserved. Reading a "
            + "collection type whose code was removed fails with WrongType.";

        /// <summary>The type of a collection's items or values; null for other types.</summary>
        internal static Type? ItemType(Type type, out bool isMap)
        {
            isMap = false;
            if (type == typeof(string) || type == typeof(byte[])
                || !typeof(IEnumerable).IsAssignableFrom(type))
            {
                return null;
            }
            Type item = type.GetElementType() ?? type.GetInterfaces().Append(type)
                .FirstOrDefault(each => Is(each, typeof(IEnumerable<>)))?.GenericTypeArguments[0]
                ?? typeof(object);
            bool hasPairs = Is(item, typeof(KeyValuePair<,>));
            isMap = hasPairs || typeof(IDictionary).IsAssignableFrom(type);
            return hasPairs ? item.GenericTypeArguments[1]
                : isMap || type.IsInterface || typeof(IList).IsAssignableFrom(type) ? item
                : null;
        }

        /// <summary>Converts the result of <see cref="Json.Split"/>; null on a mismatch.</summary>
#if NET
        [DynamicDependency("#ctor", typeof(List<>))]
        [DynamicDependency("#ctor", typeof(Dictionary<,>))]
#endif
        internal static object? Create(Type type, (Type Item, bool IsMap) shape, object? parts,
            Func<string, object?> read)
        {
            if (!(shape.IsMap ? parts is IDictionary : parts is IList))
            {
                return null;
            }
            object filled = type.IsArray ? new ArrayList()
                : type.GetConstructor(Type.EmptyTypes)?.Invoke(null)
                    ?? Activator.CreateInstance(shape.IsMap
                        ? typeof(Dictionary<,>).MakeGenericType(typeof(string), shape.Item)
                        : typeof(List<>).MakeGenericType(shape.Item))!;
            Fill(filled, parts!, read);
            if (type.IsArray)
            {
                filled = ((ArrayList)filled).ToArray(shape.Item);
            }
            // A read-only collection wraps a mutable collection; an immutable one copies it.
            Type[] signature = { filled.GetType() };
            object[] arguments = { filled };
            return type.IsInstanceOfType(filled) ? filled
                : type.GetConstructor(signature)?.Invoke(arguments)
                    ?? type.GetMethod("AddRange", signature)
                        ?.Invoke(type.GetField("Empty")?.GetValue(null), arguments);
        }

        private static void Fill(object target, object parts, Func<string, object?> read)
        {
            if (parts is List<object> items)
            {
                items.ForEach(item => ((IList)target).Add(read((string)item)));
                return;
            }
            // ExpandoObject has only the generic interface.
            Action<string, object?> add = target is IDictionary map
                ? new Action<string, object?>(map.Add)
                : ((IDictionary<string, object?>)target).Add;
            foreach (KeyValuePair<string, object> pair in (Dictionary<string, object>)parts)
            {
                add(pair.Key, read((string)pair.Value));
            }
        }

        private static bool Is(Type type, Type generic) =>
            type.IsGenericType && type.GetGenericTypeDefinition() == generic;
    }
}
