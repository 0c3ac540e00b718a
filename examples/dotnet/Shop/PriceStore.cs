using System;
using System.Globalization;
using System.IO;
using System.Threading.Tasks;
using Microsoft.Extensions.Configuration;

namespace Examples
{
    /// <summary>Stands in for a scoped DbContext. All replicas use the same folder.</summary>
    internal sealed class PriceStore
    {
        private readonly string folder;

        public PriceStore(IConfiguration configuration) => folder = Directory.CreateDirectory(
            configuration["Prices"] ?? Path.Combine(AppContext.BaseDirectory, "prices")).FullName;

        internal async Task<long> ReadAsync(int item)
        {
            string file = Path.Combine(folder, $"{item}");
            string text = File.Exists(file) ? await File.ReadAllTextAsync(file) : "0";
            return long.Parse(text, CultureInfo.InvariantCulture);
        }

        internal async Task WriteAsync(int item, long cents)
        {
            string draft = Path.Combine(folder, Path.GetRandomFileName());
            await File.WriteAllTextAsync(draft, cents.ToString(CultureInfo.InvariantCulture));
            File.Move(draft, Path.Combine(folder, $"{item}"), overwrite: true);
        }
    }
}
