using System;
using System.Collections.Generic;

namespace ClusterGossip.Interop
{
    /// <summary>A row of a table of the library.</summary>
    internal struct Row
    {
        internal readonly string First;
        internal readonly string Second;
        internal readonly string Third;
        internal readonly long Number;

        private Row(string first, string second, string third, long number)
        {
            First = first;
            Second = second;
            Third = third;
            Number = number;
        }

        /// <summary>Reads a table and frees it.</summary>
        internal static unsafe List<Row> Read(IntPtr table)
        {
            try
            {
                uint count = (uint)Native.gossip_table_len(table);
                List<Row> rows = new List<Row>((int)count);
                for (uint row = 0; row < count; row++)
                {
                    rows.Add(new Row(Text(table, row, 0), Text(table, row, 1), Text(table, row, 2),
                        Native.gossip_table_number(table, (UIntPtr)row)));
                }
                return rows;
            }
            finally
            {
                Native.gossip_table_free(table);
            }
        }

        private static unsafe string Text(IntPtr table, uint row, uint column)
        {
            UIntPtr length;
            byte* text = Native.gossip_table_text(table, (UIntPtr)row, (UIntPtr)column, &length);
            return text == null ? "" : Utf8.String(text, checked((int)(ulong)length));
        }
    }
}
