using System;
using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Finds values that pass the checks, but may not have the intended effect.</summary>
    /// <remarks>
    /// These are only warnings: in a rollout, a key that this version ignores may be meant for
    /// the next version.
    /// </remarks>
    internal static class BindingProblems
    {
        /// <summary>Describes the problems, given a successful trial of each check.</summary>
        internal static IEnumerable<string> Find(SharedConfiguration.Trial[] trials)
        {
            HashSet<string> used = trials
                .SelectMany(trial => trial.Values.Where(trial.Uses))
                .ToHashSet(StringComparer.OrdinalIgnoreCase);
            return trials.SelectMany(trial => Find(trial, used)).Distinct();
        }

        private static IEnumerable<string> Find(
            SharedConfiguration.Trial trial, HashSet<string> used)
        {
            foreach (KeyValuePair<string, string?> each in trial.Candidate.Values)
            {
                if (string.IsNullOrEmpty(each.Value) || used.Contains(each.Key))
                {
                    continue;
                }
                string key = trial.Source.Prefix + each.Key;
                if (trial.Sections.Contains(each.Key))
                {
                    yield return $"{key} is a single value, but is read as a list or section."
                        + " Share it as JSON (--type json)";
                }
                else if (trial.Values.Concat(trial.Sections)
                    .Any(read => SharedLayer.IsWithin(each.Key, read)))
                {
                    yield return $"{key} is not read by any validated options type. Check its"
                        + " spelling, and whether its parent should be a single value";
                }
            }
        }
    }
}
