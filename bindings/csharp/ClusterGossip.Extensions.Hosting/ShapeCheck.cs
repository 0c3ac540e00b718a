using System;
using System.Linq;
using Microsoft.Extensions.Configuration;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Finds shared values of the wrong shape, which .NET's binder skips.</summary>
    /// <remarks>
    /// Any code can fill an options type, so its properties do not give the expected shape. The
    /// paths that the code reads do. In doubt, the code runs again with a probe value.
    /// </remarks>
    internal sealed class ShapeCheck
    {
        private readonly SharedConfiguration.Trial trial;
        private readonly SharedLayer layer;
        private readonly Action bind;

        /// <param name="trial">A successful run of <paramref name="bind"/>.</param>
        /// <param name="bind">Creates the options.</param>
        internal ShapeCheck(SharedConfiguration.Trial trial, Action bind)
        {
            this.trial = trial;
            this.bind = bind;
            layer = trial.Candidate;
        }

        /// <summary>Describes the first value of the wrong shape, or returns null.</summary>
        internal string? FindError() => FindSingleValueForSection() ?? FindSectionForSingleValue()
            ?? FindListForObject() ?? FindResetField();

        private static string Parent(string path) =>
            ConfigurationPath.GetParentPath(path) ?? string.Empty;

        private string? FindSingleValueForSection()
        {
            foreach (string path in layer.Values.Keys.Where(IsReadAsSection))
            {
                bool isEmptyList = layer.IsList(path) && layer.Values[path]?.Length == 0;
                if (isEmptyList || trial.Uses(path))
                {
                    continue;
                }
                // AsEnumerable also lists the children of a value, but descends to any depth.
                string deep = path + ":?:?:?:?";
                if (!Probe(deep, null).Values.Contains(deep))
                {
                    return $"Expected a list or an object at '{path}', got a single value."
                        + " Share it as JSON (--type json).";
                }
                trial.MarkUsed(path);
            }
            return null;
        }

        private string? FindSectionForSingleValue()
        {
            string? path = layer.Values.Keys.Where(each => !trial.Values.Contains(each))
                .Select(NearestReadAncestor)
                .Concat(layer.EmptySections)
                .Where(trial.Values.Contains)
                .Distinct()
                .FirstOrDefault(ExpectsSingleValue);
            if (path == null)
            {
                return null;
            }
            // Makes the keys below the path suspects, although nothing has read them.
            trial.Sections.Add(path);
            return $"Expected a single value for '{path}', got a list or an object.";
        }

        private string? FindListForObject() => trial.Values
            .Where(path => layer.IsList(Parent(path)))
            .Where(path => !ConfigurationPath.GetSectionKey(path).All(char.IsAsciiDigit))
            .Where(layer.Omits)
            .Where(path => !layer.GetChildKeys(Array.Empty<string>(), path).Any())
            .Select(path => $"Expected an object at '{Parent(path)}', got a list.")
            .FirstOrDefault();

        /// <summary>Applies on .NET 8 too, so that all replicas of a rollout agree.</summary>
        private string? FindResetField() => trial.Hidden
            .Where(layer.Omits)
            .Where(path => layer.GetChildKeys(Array.Empty<string>(), Parent(path)).Any())
            .Where(path => !layer.IsList(Parent(path)))
            .Select(path => $"The shared values replace '{Parent(path)}' but omit '{path}', which"
                + " .NET 10 and later would reset to null or zero. Set it explicitly.")
            .FirstOrDefault();

        /// <summary>A generated binder reads an item's fields without listing them.</summary>
        private bool IsReadAsSection(string path) => trial.Sections.Contains(path)
            || (!trial.Values.Contains(path) && trial.Sections.Contains(Parent(path))
                && trial.Values.Any(read => SharedLayer.IsWithin(read, path)));

        private string NearestReadAncestor(string path) =>
            path.Length == 0 || trial.Values.Contains(path) || trial.Sections.Contains(path)
                ? path
                : NearestReadAncestor(Parent(path));

        private bool ExpectsSingleValue(string path)
        {
            // Exists() accepts both shapes. The binder would have listed the parent section first.
            if (trial.Sections.Contains(path) && !trial.Sections.Contains(Parent(path)))
            {
                return false;
            }
            SharedConfiguration.Trial probe = Probe(path, "?");
            return !probe.Sections.Contains(path) && !probe.Values.Any(
                read => read.Length > path.Length && SharedLayer.IsWithin(read, path));
        }

        private SharedConfiguration.Trial Probe(string path, string? value) =>
            trial.Source.RunTrial(layer.With(path, value), bind);
    }
}
