using System;
using System.Collections.Generic;

namespace ClusterGossip.Interop
{
    /// <summary>A row of a table of the library.</summary>
    internal struct Row
    {
        internal readonly List<string> Texts;
        internal readonly long Number;

        private Row(List<string> texts, long number)
        {
            Texts = texts;
            Number = number;
        }

        internal string First => Texts[0];

        internal string Second => Texts[1];

        internal string Third => Texts[2];

        /// <summary>Reads a table and frees it.</summary>
        internal static unsafe List<Row> Read(IntPtr table)
        {
            try
            {
                uint count = (uint)Native.gossip_table_len(table);
                List<Row> rows = new List<Row>((int)count);
                for (uint row = 0; row < count; row++)
                {
                    long number = Native.gossip_table_number(table, (UIntPtr)row);
                    rows.Add(new Row(TextsOf(table, (UIntPtr)row), number));
                }
                return rows;
            }
            finally
            {
                Native.gossip_table_free(table);
            }
        }

        private static unsafe List<string> TextsOf(IntPtr table, UIntPtr row)
        {
            List<string> texts = new List<string>();
            UIntPtr length;
            byte* text;
            while ((text = Native.gossip_table_text(table, row, (UIntPtr)texts.Count, &length))
                != null)
            {
                texts.Add(Utf8.String(text, checked((int)(ulong)length)));
            }
            return texts;
        }
    }
}
