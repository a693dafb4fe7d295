using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Cli;

internal enum LogFormat
{
    Text,
    Json,
}

/// <summary>A node's log on standard output: one event per line, with date and time in UTC.</summary>
internal static class NodeLogging
{
    private const string Timestamp = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";

    public static Option<LogFormat> FormatOption() => new("--log-format") { Description = "Log lines of text, or one JSON object per line." };

    public static void AddConsole(ILoggingBuilder logging, LogFormat format)
    {
        if (format == LogFormat.Json)
        {
            logging.AddJsonConsole(console => (console.UseUtcTimestamp, console.TimestampFormat) = (true, Timestamp));
        }
        else
        {
            logging.AddSimpleConsole(console => (console.SingleLine, console.UseUtcTimestamp, console.TimestampFormat) = (true, true, Timestamp + " "));
        }
    }

    /// <summary>Prints a line that scripts wait for, whatever the log level.</summary>
    public static void Announce(string message, LogFormat format) => Console.WriteLine(format == LogFormat.Json
        ? new JsonObject
        {
            ["Timestamp"] = DateTime.UtcNow.ToString(Timestamp, CultureInfo.InvariantCulture),
            ["LogLevel"] = nameof(LogLevel.Information),
            ["Message"] = message,
        }.ToJsonString()
        : message);
}
