using System.Diagnostics;

/// <summary>Tells what the process has used, and plants a known cost in each request to check the meter.</summary>
public static class CostProbe
{
    private static TimeSpan _planted;

    public static void Use(WebApplication app)
    {
        app.MapGet("/used", () =>
            $"{(long)Environment.CpuUsage.TotalTime.TotalMicroseconds} {GC.GetTotalAllocatedBytes(precise: true)}");
        app.MapPost("/planted/{microseconds}", (double microseconds) =>
            _planted = TimeSpan.FromMicroseconds(microseconds));
        app.Use(next => http =>
        {
            long began = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(began) < _planted)
            {
                Thread.SpinWait(1);
            }

            return next(http);
        });
    }
}
