# SPDX-License-Identifier: Apache-2.0
"""The number in internal/base/release/VERSION. "make install-python" replaces it by the version of the build."""

__version__ = "0.8.0"
