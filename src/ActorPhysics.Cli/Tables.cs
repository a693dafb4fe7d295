using Spectre.Console;

namespace ActorPhysics.Cli;

/// <summary>Prints tables. In a pipe or a file they have no escape codes, and each row is one line.</summary>
internal static class Tables
{
    private const int UnlimitedWidth = 1 << 20;

    public static void Print(Table table)
    {
        if (!Console.IsOutputRedirected)
        {
            AnsiConsole.Write(table);
            return;
        }

        if (table.Title is { } title)
        {
            // A title would be wrapped to the width of its table.
            Console.WriteLine(Markup.Remove(title.Text));
            table.Title = null;
        }

        // The default enrichers turn escape codes back on under some CI services.
        IAnsiConsole plain = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.No,
            ColorSystem = ColorSystemSupport.NoColors,
            Enrichment = new ProfileEnrichment { UseDefaultEnrichers = false },
        });
        plain.Profile.Width = UnlimitedWidth;
        plain.Write(table);
    }
}
